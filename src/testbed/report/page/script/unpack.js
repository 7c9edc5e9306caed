// Decompresses a string that the testbed has packed. `pack.rs` describes the format. Both steps
// work on bytes, because a long run has close to a million numbers, too many for string operations.

const restoreRepetitions = input => {
  let at = 0;
  // The last digit of a number is a capital.
  const readNumber = () => {
    let number = 0;
    for (; input[at] >= 97; at++) number = (number + input[at] - 97) * 26;
    return number + input[at++] - 65;
  };
  const text = new Uint8Array(readNumber());
  let end = 0;
  while (at < input.length) {
    for (let rest = readNumber(); rest; rest--) text[end++] = input[at++];
    const distance = readNumber();
    for (let rest = readNumber(); rest; rest--, end++) text[end] = text[end - distance];
  }
  return text;
};

const isDigit = byte => byte >= 48 && byte <= 57;

const restoreNumbers = (input, length) => {
  const text = new Uint8Array(length);
  const lastNumbers = new Float64Array(1 << 16); // indexed by the hash of the preceding text
  let [at, end] = [0, 0];
  while (at < input.length) {
    let hash = 0;
    for (; at < input.length && !isDigit(input[at]); at++) {
      hash = Math.imul(hash ^ input[at], 0x01000193);
      text[end++] = input[at];
    }
    if (at === input.length) break;
    if (input[at] === 48 && isDigit(input[at + 1])) {
      for (at++; isDigit(input[at]); at++) text[end++] = input[at];
      continue;
    }
    let code = 0;
    for (; isDigit(input[at]); at++) code = code * 10 + (input[at] - 48);
    lastNumbers[hash >>> 16] += code % 2 ? -(code + 1) / 2 : code / 2;
    const digits = String(lastNumbers[hash >>> 16]);
    for (let k = 0; k < digits.length; k++) text[end++] = digits.charCodeAt(k);
  }
  return text;
};

const unpack = packed => {
  const input = new TextEncoder().encode(packed.slice(packed.indexOf(' ') + 1));
  return new TextDecoder().decode(restoreNumbers(restoreRepetitions(input), parseInt(packed, 10)));
};
// Some pages do not have all lists.
const unpackList = packed => (packed ? JSON.parse(unpack(packed)) : []);
