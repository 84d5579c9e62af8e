#!/usr/bin/env bash
# Builds the checkout and runs the quick tests on another version of Node: `test/release/on-node.sh 22.18`.
# The version is anything that npm understands, such as `latest`. Needs Linux.
set -euo pipefail
cd "$(dirname "$0")/../.."

home=$(mktemp -d)
usual_node=$(PATH=node_modules/.bin:$PATH node -p process.execPath)
# The build holds compiled code that only its own version of Node can use
trap 'rm -rf "$home"; "$usual_node" scripts/build/main.js' EXIT

package=node-linux-$(node -p process.arch)
npm install --no-save --no-package-lock --no-audit --no-fund --prefix "$home" "$package@$1"

# Without npm, which would prefer the Node that `npm ci` may have put into node_modules
(
  export PATH=$home/node_modules/$package/bin:$PATH
  echo "peer: Node $(node -p process.versions.node)"
  node scripts/build/main.js
  node node_modules/vitest/vitest.mjs run --project=quick
)
