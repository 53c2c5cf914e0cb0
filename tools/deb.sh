#!/usr/bin/env bash
# Builds the Debian package and prints its path. It contains the binary, a systemd unit, a default configuration, man
# pages, completions and documentation. Symbols go to a separate file for debuggers and profilers.
set -euo pipefail
cd "$(dirname "$0")/.."

command -v dpkg-shlibdeps >/dev/null || { echo "dpkg-shlibdeps is missing: apt-get install dpkg-dev" >&2; exit 1; }
bin=$(PROFILE=release tools/binary.sh)
# Fixed timestamps make the package reproducible.
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || echo 0)}
# With the commit's time, apt takes any later build for an upgrade.
version=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml | head -1)+$(date -ud "@$SOURCE_DATE_EPOCH" +%Y%m%d.%H%M%S)
architecture=$(dpkg --print-architecture)
dir=${DEB_DIR:-dist}
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
tree=$root/tree doc=$root/tree/usr/share/doc/cloudsync

# put SOURCE TARGET [MODE]
put() { install -D -m "${3:-0644}" "$1" "$tree/$2"; }
mkdir -p "$dir"
package=$dir/cloudsync_${version}_$architecture
put "$bin" usr/bin/cloudsync 0755
strip "$tree/usr/bin/cloudsync"
objcopy --only-keep-debug "$bin" "$package.debug"
chmod 0644 "$package.debug"
objcopy --add-gnu-debuglink="$package.debug" "$tree/usr/bin/cloudsync"
put deploy/debian/cloudsync.service usr/lib/systemd/system/cloudsync.service
put deploy/debian/cloudsync-sync.service usr/lib/systemd/user/cloudsync-sync.service
put deploy/debian/node.toml etc/cloudsync/node.toml
put deploy/container/start.sh usr/lib/cloudsync/start-container 0755
put deploy/container/found.sh usr/lib/cloudsync/found-cluster 0755
put deploy/debian/lintian-overrides usr/share/lintian/overrides/cloudsync
put deploy/debian/copyright usr/share/doc/cloudsync/copyright
find ./*.md docs bench/README.md client/examples deploy/{grafana,prometheus} -type f | while read -r page; do
    put "$page" "usr/share/doc/cloudsync/$page"
done
"$bin" man "$root/man" >&2
gzip -9n "$root"/man/*
for page in "$root"/man/*; do put "$page" "usr/share/man/man1/$(basename "$page")"; done
# complete SHELL TARGET
complete() { "$bin" completions "$1" >"$root/$1" && put "$root/$1" "usr/share/$2"; }
complete bash bash-completion/completions/cloudsync
complete zsh zsh/vendor-completions/_cloudsync
complete fish fish/vendor_completions.d/cloudsync.fish
cargo xtask licences --texts | gzip -9n >"$doc/licences.gz"
gzip -9n >"$doc/changelog.gz" <<CHANGES
cloudsync ($version) unstable; urgency=medium

  * See CHANGELOG.md beside this file.

 -- The CloudSync authors <cloudsync@localhost>  $(date -uRd "@$SOURCE_DATE_EPOCH")
CHANGES

# dpkg-shlibdeps requires a source package's control file.
mkdir "$root/debian"
echo "Source: cloudsync" >"$root/debian/control"
libraries=$(cd "$root" && dpkg-shlibdeps -O "$tree/usr/bin/cloudsync" 2>/dev/null | sed 's/^shlibs:Depends=//')
mkdir "$tree/DEBIAN"
cat >"$tree/DEBIAN/control" <<CONTROL
Package: cloudsync
Version: $version
Architecture: $architecture
Maintainer: The CloudSync authors <cloudsync@localhost>
Installed-Size: $(du -sk --apparent-size "$tree" | cut -f1)
Depends: adduser, $libraries
Recommends: ffmpeg, fonts-dejavu-core, libheif-examples, libtiff-tools, poppler-utils, tesseract-ocr
Suggests: libreoffice-nogui
Section: net
Priority: optional
Description: distributed file store on your own disks
 A single binary provides the server, a local cluster and the client. Content
 is deduplicated and erasure-coded across disks and machines, and every save
 creates a version that can be restored.
CONTROL
echo /etc/cloudsync/node.toml >"$tree/DEBIAN/conffiles"
install -m 0755 deploy/debian/{postinst,prerm,postrm} "$tree/DEBIAN/"
(cd "$tree" && find usr -type f -print0 | sort -z | xargs -0 md5sum) >"$tree/DEBIAN/md5sums"

# xz is 10% smaller but takes a minute.
dpkg-deb --root-owner-group -Zgzip --build "$tree" "$package.deb" >&2
echo "$package.deb"
