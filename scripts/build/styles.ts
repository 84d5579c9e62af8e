// Builds the styles of the web application: one global sheet with its typefaces, and the scoped sheet of each
// component.
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { basename, dirname, resolve } from 'node:path'
import { bundleAsync, transform } from 'lightningcss'
import type { Plugin } from 'rolldown'

/**
 * The oldest browsers that support all CSS that the pages use, such as `light-dark()` and nesting. Lightning CSS
 * encodes a version as `major << 16 | minor << 8`.
 */
const targets = { chrome: 123 << 16, firefox: 125 << 16, safari: (17 << 16) | (5 << 8) }

export const hashedName = (name: string, content: Uint8Array): string =>
  name.replace(/\.[^.]+$/, `-${createHash('sha256').update(content).digest('hex').slice(0, 8)}$&`)

/** Bundles a style sheet with its imports. `fonts` has the files that it refers to, by their hashed output names. */
export async function globalStyles(
  filename: string,
): Promise<Readonly<{ css: Uint8Array; fonts: ReadonlyMap<string, Uint8Array> }>> {
  const { code, dependencies } = await bundleAsync({
    filename,
    targets,
    minify: true,
    analyzeDependencies: true,
    resolver: { resolve: (name, from) => createRequire(from).resolve(name) },
  })
  const fonts = new Map<string, Uint8Array>()
  let css = code.toString()
  for (const dependency of dependencies ?? []) {
    if (dependency.type !== 'url') continue
    let { url } = dependency
    if (!url.startsWith('data:')) {
      const font = readFileSync(resolve(dirname(dependency.loc.filePath), url))
      url = hashedName(basename(url), font)
      fonts.set(url, font)
    }
    css = css.replace(dependency.placeholder, () => url)
  }
  return { css: Buffer.from(css), fonts }
}

/**
 * Loads a sheet together with the module that imports it, so that it adds nothing to the first load of other pages. In
 * `name.module.css`, the class `part` becomes `name_part`, and the module gets these names as its default import. The
 * sheets of libraries keep their names.
 */
export function componentStyles(): Plugin {
  const paths = new Map<string, string>()
  return {
    name: 'component-styles',
    load(path) {
      if (!path.endsWith('.css')) return null
      const name = basename(path, '.module.css')
      const other = paths.get(name) ?? path
      if (other !== path) throw new Error(`cannot scope the classes of ${path}: ${other} has the same name`)
      paths.set(name, path)
      const cssModules = path.endsWith('.module.css') && { pattern: `${name}_[local]` }
      const { code, exports } = transform({
        filename: path,
        code: readFileSync(path),
        targets,
        minify: true,
        cssModules,
      })
      // Sorted, so that the same sources give the same build
      const classes = Object.fromEntries(
        Object.keys(exports ?? {})
          .toSorted()
          .map((local) => [local, exports![local]!.name]),
      )
      // The content security policy forbids style elements, but allows constructed sheets
      const adopt = `const sheet = new CSSStyleSheet(); sheet.replaceSync(${JSON.stringify(code.toString())}); document.adoptedStyleSheets.push(sheet)`
      return { code: `${adopt}; export default ${JSON.stringify(classes)}`, moduleType: 'js', moduleSideEffects: true }
    },
  }
}
