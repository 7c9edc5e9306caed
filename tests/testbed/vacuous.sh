#!/bin/sh
# A node that contradicts no checker, but has the flaw that its file is named after.
# It works alone, or as one of the nodes n0 and n1.
flaw=${0##*/} values='' seen=0
refusal='"type":"error","code":11'

# Sets the variable $1 to the message's field of that name, which is a number or a string.
field() {
    text=${line##*\""$1"\":}
    text=${text%%[,\}]*}
    text=${text#\"}
    eval "$1=\${text%\\\"}"
}

send() { printf '{"src":"%s","dest":"%s","body":{%s}}\n' "$node_id" "$1" "$2"; }

handle_broadcast() {
    seen=$((seen + 1))
    if [ "$flaw" = rejects-broadcasts ] && [ $((seen % 3)) = 0 ]; then
        reply=$refusal
    elif [ "$flaw" = accepts-one ] && [ "$node_id:$seen" != n0:1 ]; then
        reply=$refusal
    else
        field message
        values=$values,$message
        send "n$((1 - ${node_id#n}))" "\"type\":\"gossip\",\"message\":$message"
    fi
}

handle_read() {
    case $flaw in
    cannot-count) reply="$reply,\"value\":0" ;;
    reads-null) reply="$reply,\"value\":null" ;;
    *) reply="$reply,\"messages\":[${values#,}]" ;;
    esac

    case $flaw in
    cannot-count) [ $seen = 0 ] || reply=$refusal ;;
    n1-never-reads) [ "$node_id" != n1 ] || reply=$refusal ;;
    # Only early reads, since a refused final read can make a value count as lost.
    rejects-reads) [ "$msg_id" -gt 15 ] || reply=$refusal ;;
    esac
}

handle_cas() {
    field key && field from && field to
    eval "value=\$register_$key"
    if [ "$value" = "$from" ]; then eval "register_$key=$to"; else reply=$refusal; fi
}

handle_txn() {
    steps=${line##*\"txn\":\[}
    steps=${steps%\]*}, results=''
    while [ "$steps" ]; do
        # A step is [ACTION,KEY,VALUE].
        step=${steps%%\],*} steps=${steps#*\],}
        start=${step%,*} value=${step##*,}
        key=${start#*,}
        case $flaw:$step in
        never-replicates:*'"w"'*) eval "register_$key=$value" ;;
        never-replicates:*) eval "value=\${register_$key-null}" ;;
        reads-strings:*'"r"'*) value='"1"' ;;
        esac
        results="$results,$start,$value]"
    done
    reply="$reply,\"txn\":[${results#,}]"
}

handle_echo() {
    seen=$((seen + 1))
    field echo
    reply="$reply,\"echo\":\"$echo\""
    [ $seen -le 3 ] || reply='"type":"error","code":13'
}

while read -r line; do
    field src && field type && field msg_id
    reply="\"type\":\"${type}_ok\""
    case $type in
    init) field node_id ;;
    topology) ;;
    gossip) field message && values=$values,$message && continue ;;
    add) seen=$((seen + 1)) ;;
    write) field key && field value && eval "register_$key=$value" ;;
    *) "handle_$type" ;;
    esac
    send "$src" "$reply,\"in_reply_to\":$msg_id"
done
