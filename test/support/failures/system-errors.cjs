// The errors with which operations fail, and the kinds of paths. EIO is not among the errors: it means damage, which
// has its own tests.
const texts = { EMFILE: 'too many open files', ENOMEM: 'not enough memory', ENOSPC: 'no space left on device' }

/** Matches a message that names the cause of an injected failure. */
exports.namesCause = new RegExp(Object.entries(texts).flat().join('|'))

/** An error like Node's. @param verb open, list, connect, read, stat, write, … */
exports.systemError = (verb, path) => {
  const code = /^(open|list|connect|watch|measure)/.test(verb)
    ? 'EMFILE'
    : /^(read|stat|exists|size)/.test(verb)
      ? 'ENOMEM'
      : 'ENOSPC'
  return Object.assign(new Error(`${code}: ${texts[code]}, ${verb} '${path}'`), { code, syscall: verb, path })
}

/** A path without what differs between runs, shards and blocks. */
exports.kindOfPath = (path) => path.replace(/[0-9A-Z]{26}/g, 'ULID').replace(/[0-9a-f]{8,}|\d+/g, 'N')
