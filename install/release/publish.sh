#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
#
# publish.sh DIRECTORY [CHARTS] publishes what `make release` wrote; `make publish` runs it (docs/design/release.md).
#
# The files themselves say where they belong: the archive names the image, and the krew manifest the GitHub repository.
# So nothing can be published in a place where the other files do not look for it. The GitHub release comes last, and
# marks the version as published. Until it exists, a failed run can be repeated.
set -euo pipefail

fail() {
  echo "publish: $*" >&2
  exit 1
}

[ -f "$1/SHA256SUMS" ] || fail "$1 has no release: run 'make release VERSION=… IMAGE=…' first"
cd "$1"
hash skopeo helm gh || fail "a program is missing: install skopeo, helm and gh"
sha256sum --check --quiet --strict SHA256SUMS || fail "the files differ from SHA256SUMS: run 'make release' again"
mapfile -t files < <(awk '{ print $2 }' SHA256SUMS)

archive=$(printf '%s\n' "${files[@]}" | grep '_image\.tar$')
number=${archive#allod_}
number=${number%_image.tar}
version=v$number

image=$(tar -xOf "$archive" index.json | sed -n 's/.*"io.containerd.image.name": *"\([^"]*\)".*/\1/p')
[[ $image != localhost/* ]] || fail "the image $image names no registry: run 'make release' again with IMAGE=registry.example.com/allod"
charts=${2:-${image%/*}/charts}
charts=oci://${charts#oci://}

downloads=$(sed -n '/^ *uri: /{ s/^ *uri: \(.*\)\/.*/\1/p; q }' allod.yaml)
[[ $downloads =~ ^https://github\.com/([^/]+/[^/]+)/releases/download/"$version"$ ]] ||
  fail "$downloads is no GitHub release of $version: run 'make release' again with REPOSITORY=OWNER/NAME, and without DOWNLOAD_URL"
repository=${BASH_REMATCH[1]}

export GH_HOST=github.com
published=$(gh api --paginate "repos/$repository/releases" --jq '.[] | select(.draft | not) | .tag_name') ||
  fail "cannot list the releases of $repository: check the name, and run 'gh auth login' or set GH_TOKEN"
! grep --quiet --line-regexp --fixed-strings "$version" <<<"$published" ||
  fail "$version is already published in $repository, and a release never changes: choose a new version"
gh api --silent "repos/$repository/git/ref/tags/$version" || fail "$repository has no tag $version: push that tag first"

echo "publishing the image $image"
skopeo copy --all --preserve-digests "oci-archive:$archive" "docker://$image" ||
  fail "the image was not pushed, for the reason above: if that is a missing login, run 'docker login ${image%%/*}', then this again"
echo "publishing the chart $charts/allod"
helm push "allod-$number.tgz" "$charts" || fail "the chart was not pushed to $charts: log in to that registry or set CHARTS, then run this again"

echo "publishing ${#files[@]} files and their checksums in $repository"
isPrerelease=false
[[ $number != *-* ]] || isPrerelease=true
gh release create "$version" --repo "$repository" --title "Allod $version" --prerelease=$isPrerelease --notes-file - "${files[@]}" SHA256SUMS <<EOT
See the [changelog](https://github.com/$repository/blob/$version/CHANGELOG.md).

- Image: \`$image\`
- Chart: \`helm pull $charts/allod --version $number\`
- kubectl plugin: \`kubectl krew install --manifest-url $downloads/allod.yaml\`
EOT
