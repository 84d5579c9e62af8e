#!/usr/bin/env bash
# Builds the checkout and runs the quick tests on another version of Node: `test/release/on-node.sh 26.15`.
# The version is anything that npm understands, such as `latest`. Needs Linux.
set -euo pipefail
cd "$(dirname "$0")/../.."

home=$(mktemp -d)
# The build holds compiled code that only its own version of Node can use
trap 'rm -rf "$home"; node scripts/build/main.js' EXIT

package=node-linux-$(node -p process.arch)
npm install --no-save --no-package-lock --no-audit --no-fund --prefix "$home" "$package@$1"

(
  export PATH=$home/node_modules/$package/bin:$PATH
  echo "peer: Node $(node -p process.versions.node)"
  node scripts/build/main.js
  node node_modules/vitest/vitest.mjs run --project=quick
)
