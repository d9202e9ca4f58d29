#!/bin/sh
# Runs a tool for `go -toolexec`. A package whose compiler flags name a folder of the plugin is
# compiled with that folder's Go files and edits. Those flags are part of the key in Go's build cache,
# so no other build gets the result.
set -u

folder='' work='' previous=''
for argument; do
    case $argument in -D=meridian-plugin/*) folder=${0%/*}/${argument##*/} ;; esac
    [ "$previous" != -o ] || work=${argument%/*}/meridian
    previous=$argument
done
if [ -z "$folder" ] || [ -z "$work" ]; then
    exec "$@"
fi

compile_with_plugin() {
    # The compiler omits its work directory from the output, which keeps that reproducible.
    mkdir -p "$work/edited" && cp "$folder"/*.go "$work" || exit
    for argument; do
        shift
        name=${argument##*/}
        if [ -f "$folder/$name.sed" ]; then
            sed -f "$folder/$name.sed" "$argument" >"$work/edited/$name" || exit
            argument=$work/edited/$name
        fi
        set -- "$@" "$argument"
    done
    "$@" "$work"/*.go >/dev/null 2>&1
}

compile_with_plugin "$@"
status=$?
case $status in
# The plugin does not fit this version of the package.
1 | 2) exec "$@" ;;
*) exit $status ;;
esac
