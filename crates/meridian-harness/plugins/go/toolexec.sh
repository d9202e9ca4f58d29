#!/bin/sh
# Runs a tool for `go -toolexec`. A package whose compiler flags name a folder of the plugin is
# compiled with that folder's Go files and edits. Those flags are part of the key in Go's build cache,
# so no other build gets the result.
set -u

folder='' output='' build_id='' imports='' previous=''
for argument; do
    case $argument in
    -D=meridian-plugin/*) folder=${0%/*}/${argument##*/} ;;
    -buildid=*) build_id=${argument#*=} ;;
    esac
    [ "$previous" != -o ] || output=$argument
    [ "$previous" != -importcfg ] || imports=$argument
    previous=$argument
done

# Takes a package, a symbol that the plugin adds to it, the capability that needs it, and optionally a
# symbol without which the package does not need the plugin.
check_package() {
    archive=$(sed -n "s|^packagefile $1=||p" "$imports")
    if [ -f "$archive" ] && ! grep -qF "$2" "$archive" && grep -qF "${4-}" "$archive"; then
        reason="the plugin for Go does not fit this build of the package $1"
        printf '{"event":"check","missing":{"%s":"%s"}}\n' "$3" "$reason" >>"$MERIDIAN_TEST_EVENTS"
        return 1
    fi
}

# The linker's inputs are checked, because the compiler does not run for a package in the build cache.
sdk=github.com/aws/aws-sdk-go-v2/aws
if [ "${1##*/}" = link ] && [ -f "${MERIDIAN_TEST_EVENTS-}" ] && grep -qsF "$sdk/retry=" "$imports"; then
    check_package runtime MeridianSetSkipped clock && check_package net/http meridianIdleTime clock
    check_package net/http meridianRoundTrip calls
    check_package testing meridianReportFailure tests
    check_package $sdk/retry meridianBackoff backoff
    check_package $sdk/transport/http meridianWithReadTimeout timeouts GetReadTimeout
fi

# Go links a test binary again for each run of a hunt. Its build ID starts with a hash of all inputs.
case ${1##*/}:$build_id:$output in link:?*:*.test)
    copy=${0%/*}/linked-${build_id%%/*}
    [ ! -f "$copy" ] || exec cp "$copy" "$output"
    "$@" || exit
    { cp "$output" "$copy.$$" && mv "$copy.$$" "$copy"; } 2>/dev/null || rm -f "$copy.$$"
    exit 0
    ;;
esac
if [ -z "$folder" ] || [ -z "$output" ]; then
    exec "$@"
fi

# The compiler omits its work directory from the output, which keeps that reproducible.
work=${output%/*}/meridian
mkdir -p "$work/edited" && cp "$folder"/*.go "$work" || exit

# Returns only if the plugin does not fit this version of the package. Each edit has to match.
compile_with_plugin() {
    for argument; do
        shift
        name=${argument##*/}
        if [ -f "$folder/$name.sed" ]; then
            while read -r edit; do
                [ -n "$(sed -n "${edit}p" "$argument")" ] || return
            done <"$folder/$name.sed"
            sed -f "$folder/$name.sed" "$argument" >"$work/edited/$name" || exit
            argument=$work/edited/$name
        fi
        set -- "$@" "$argument"
    done
    for edits in "$folder"/*.sed; do
        name=${edits##*/}
        [ -f "$work/edited/${name%.sed}" ] || return
    done
    "$@" "$work"/*.go >/dev/null 2>&1
    status=$?
    case $status in 1 | 2) ;; *) exit $status ;; esac
}

compile_with_plugin "$@"
if rm "$work"/clock_*.go 2>/dev/null; then
    compile_with_plugin "$@"
fi
exec "$@"
