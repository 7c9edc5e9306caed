# The runner that `build` gives cargo.
printf '%s\n' "$1" >&9
