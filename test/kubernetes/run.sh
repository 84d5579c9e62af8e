#!/usr/bin/env bash
# npm run test:kubernetes [-- ARGUMENTS OF VITEST]: tests the chart on a real kubelet. See README.md.
set -euo pipefail
cd "$(dirname "$0")/../.."
export KUBERNETES=1
# The release check reads the summary
reporters=(--reporter=verbose --reporter=./test/support/runner/summary-reporter.ts)
tests=(node_modules/.bin/vitest run --project=kubernetes --no-file-parallelism "${reporters[@]}" "$@")

if [ -n "${KUBE_TEST_CONTEXT:-}" ]; then
  : "${PROMHIVE_IMAGE:?must name an image of this checkout that the cluster can use, with its tag}"
  exec "${tests[@]}"
fi

[ "$(id -u)" = 0 ] || { echo 'Run this as root, or name a disposable cluster: see test/kubernetes/README.md' >&2 && exit 2; }
KUBE_STATE=$(realpath -m "${KUBE_STATE:-$HOME/.cache/promhive-kube}")
export KUBE_STATE PATH=$PATH:/usr/sbin
cluster=test/kubernetes/cluster
$cluster/prepare.sh
flock --nonblock "$KUBE_STATE/lock" true || { echo "$KUBE_STATE is in use" >&2 && exit 2; }

# For the table of the release check
echo "peer: $("$KUBE_STATE/conda/bin/kubelet" --version)"

commit=$(node -p 'require("./test/support/releases.ts").releases.at(-1)')
previous=${RELEASES:-$KUBE_STATE/releases}/$commit
if [ ! -e "$previous/dist/ui/index.html" ]; then
  mkdir -p "$previous"
  git archive "$commit" | tar -x -C "$previous"
  (cd "$previous" && npm ci --no-audit --no-fund)
fi
node test/support/build.ts
$cluster/images.sh current=. "previous=$previous"

export KUBE_TEST_CONTEXT=test KUBE_TEST_VALUES=$PWD/$cluster/values.yaml
export PROMHIVE_IMAGE=promhive:current PROMHIVE_PREVIOUS_IMAGE=promhive:previous
exec $cluster/cluster.sh "${tests[@]}"
