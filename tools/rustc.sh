#!/bin/sh
# Cargo runs the compiler through this script (decision 0003): `rustc.sh RUSTC ARGUMENTS…`.

# An everyday program is linked for a fixed address, or each start would apply several hundred thousand relocations.
case " $* " in
*" --target "*) ;;
*" --crate-type bin "*"/debug/build/"* | *" --test "*"/debug/build/"*)
    [ "$(uname)" != Linux ] || set -- "$@" -C link-arg=-no-pie
    ;;
esac

# In the everyday build, clippy compiles the test programs. They contain all of our code, so linting needs no build of its
# own.
case "${1##*/} $* " in
"rustc "*" --test "*" --out-dir "*"/debug/"*) ;;
*) exec "$@" ;;
esac

previous=
for argument; do
    [ "$previous" != --out-dir ] || directory=$argument
    case $argument in extra-filename=*) suffix=${argument#*=} ;; esac
    previous=$argument
done
# These libraries are optimised, but their tests compute too little to repay that.
case $CARGO_PKG_NAME in extract | kv | net | proto | raft | types | xtask) set -- "$@" -C opt-level=0 ;; esac
clippy-driver "$@" || exit
# Clippy adds two files outside the package. Cargo would remember their absolute paths, and compile everything again in
# another checkout.
sed -i -E '/(clippy|^Cargo)\.toml:$/d; s/ ([^ ]|\\ )*clippy\.toml//; s/ Cargo\.toml( |$)/\1/' \
    "$directory/$CARGO_CRATE_NAME$suffix.d"
