// Tells whether the built programs in dist/ match the sources. This file is plain JavaScript, like the launcher that
// imports it. dist/ has these parts:
//
//   dist/inputs.json      [path from the root, size in bytes, time of change in ms] of every source file that the
//                         programs were built from
//   dist/cli/serve/       the server: main.cjs and what it loads later; thread.cjs
//   dist/cli/tool/        the tools, and what each command loads; thread.cjs
//   dist/cli/amtool/      `promhive amtool`, likewise
//   dist/cli/alertmanager/, pushgateway/   these two servers, and what they load later
//   dist/cli/sim/         the simulation
//   dist/cli/try/         `promhive try`
//   dist/cli/chaos/       `promhive chaos`
//   dist/cli/clouds/      the libraries for logins to clouds, which any program loads at their first use
//   dist/lib/             what other programs import, with its types (see libraries.ts)
//   dist/cli/worker.cjs   the program of a storage worker; history-thread.cjs, the thread that reads a bucket
// Beside each file: the code that V8 compiled (.code, see src/core/ports/node/load-built.js), and a table of source
// places (.places). Directories have the same depth as in src/, so that relative paths to package.json or examples/ are
// valid in both.
const { readFileSync, statSync } = process.getBuiltinModule('node:fs')

/** @typedef {[path: string, size: number, mtimeMs: number]} Input */

/**
 * Whether dist/ was built from the present sources. Without sources, as in an image or a package, the built program is
 * used. Takes a few milliseconds, for one stat of each file.
 * @param {string} root
 */
export function isBuilt(root) {
  /** @type {Input[]} */
  let inputs
  try {
    inputs = JSON.parse(readFileSync(`${root}/dist/inputs.json`, 'utf8'))
  } catch (thrown) {
    // Never built, or being built
    if (thrown instanceof SyntaxError || /** @type {NodeJS.ErrnoException} */ (thrown).code === 'ENOENT') return false
    throw thrown
  }

  const hasSources = statSync(`${root}/src/cli/serve`, { throwIfNoEntry: false }) !== undefined
  if (!hasSources) return true

  return inputs.every(([path, size, mtimeMs]) => {
    const stats = statSync(`${root}/${path}`, { throwIfNoEntry: false })
    return stats !== undefined && stats.size === size && stats.mtimeMs === mtimeMs
  })
}

/**
 * @param {string} root
 * @param {Iterable<string>} paths from the root
 * @returns {Input[]}
 */
export function inputsOf(root, paths) {
  return Array.from(paths, (path) => {
    const { size, mtimeMs } = statSync(`${root}/${path}`)
    return [path, size, mtimeMs]
  })
}
