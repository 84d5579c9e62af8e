/**
 * The output of `promhive --version`. Plain JavaScript, so that program.js can print it without loading the server.
 * @param {string} version
 */
export const versionText = (version) => `promhive, version ${version} (node ${process.version})`
