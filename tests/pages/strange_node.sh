#!/bin/sh
# A node of another program for g-counter, with mistakes and strange texts. n0 has the sum, and
# writes it to seq-kv after nine wrong ones. The other nodes read it there, and often see an old state.
# They answer additions without in_reply_to.
sum=0
field() { printf %s "$line" | sed -n "s/.*\"$1\":\"\{0,1\}\([^\",}]*\).*/\1/p"; }
send() { printf '{"src": "%s", "dest": "%s", "body": {%s}}\n' "$node" "$1" "$2"; }
while read -r line; do
    id=$(field msg_id) src=$(field src)
    case $line in
    *'"init"'*)
        node=$(field node_id)
        send "$src" "\"type\":\"init_ok\",\"in_reply_to\":$id"
        [ "$node" = n0 ] || continue
        # Text that could end a script element, numbers that JavaScript would round, and an empty body.
        cat <<'END'
{"src":"n0","dest":"n2","body":{"type":"</script><script>alert(1)</script><!--","n":[12345678901234567890,1.0]}}
{"src":"n0","dest":"n3","body":{"type":"text","text":"é 😀 \u0000 \u2028   ﻿ &amp;<b>"}}
{"src":"n0","dest":"n4","body":{}}
END
        cat >&2 <<'END'
level=warn event=raised peer=n1 named=5 epoch=6
level=warn event=torn journal="</script>"
level=warn event=refused reason=why line="{"
level=warn event=dropped records=5
level=debug event=from-the-past peer=n2 epoch=4
level=warn event=not-rewritten reason="no room"
level=debug event=departs towards=hub
END
        ;;
    *'"echo"'*)
        printf 'Traceback:\n  line 7\n    <b>\n' >&2
        exit 1
        ;;
    *'"add"'*)
        body='"type":"add_ok"'
        [ "$node" = n0 ] && sum=$((sum + $(field delta))) body="$body,\"in_reply_to\":$id"
        send "$src" "$body"
        ;;
    *'"read"'*)
        client=$src request=$id
        if [ "$node" = n0 ]; then
            for value in -1 -2 -3 -4 -5 -6 -7 -8 -9 "$sum"; do
                send seq-kv "\"type\":\"write\",\"key\":\"sum\",\"value\":$value,\"msg_id\":1"
            done
        else
            sleep 0.2
        fi
        send seq-kv "\"type\":\"read\",\"key\":\"sum\",\"msg_id\":$id"
        ;;
    *'"read_ok"'* | *'"code":20'*)
        value=$(field value)
        send "$client" "\"type\":\"read_ok\",\"value\":${value:-0},\"in_reply_to\":$request"
        ;;
    esac
done
