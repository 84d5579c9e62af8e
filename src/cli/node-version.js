// Which versions of Node can run Promhive. This file itself runs on any version.

/** The oldest version, as in `engines` of package.json. */
export const oldestNode = '26.15'

/** Ends the process with a message if its Node is too old. Call it before loading code that an old Node cannot run. */
export function exitIfNodeIsTooOld() {
  const [major = 0, minor = 0] = process.versions.node.split('.').map(Number)
  const [oldestMajor = 0, oldestMinor = 0] = oldestNode.split('.').map(Number)
  if (major > oldestMajor || (major === oldestMajor && minor >= oldestMinor)) return

  const found = `${process.execPath} is ${process.versions.node}`
  console.error(
    `Promhive needs Node ${oldestNode} or newer, but ${found}. Install it from https://nodejs.org/en/download`,
  )
  process.exit(2)
}
