// Gives src/core/ports/node/garbage/keep-compiled-code.ts the list of the classes in its bundle.
import type { Plugin } from 'rolldown'

const placeholder = 'BUNDLED_CLASSES'
/** The form in which the bundler declares a class of a module's top level. */
const classDeclaration = /^var ([\w$]+) = class\b/gm

export const classList: Plugin = {
  name: 'class-list',
  renderChunk(code) {
    if (!code.includes(placeholder)) return null
    const names = Array.from(code.matchAll(classDeclaration), ([, name]) => name)
    const list = `[${names.join()}]`
    // No line moves, so the source map stays valid
    return { code: code.replaceAll(placeholder, () => list), map: null }
  },
}
