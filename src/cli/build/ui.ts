// Builds the web application in dist/ui: files with hashes in their names, each also in a compressed form, and the page that loads them.
import { createHash } from 'node:crypto'
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { rolldown, type Plugin } from 'rolldown'
import { viteDynamicImportVarsPlugin, viteImportGlobPlugin } from 'rolldown/experimental'

/** Files that browsers request with these names. */
const icons = ['favicon.svg', 'favicon.ico', 'manifest.json']

/** Removes comments and layout from a formatted style sheet. Its strings must contain no punctuation. */
const shortened = (css: string): string =>
  css
    .replace(/\/\*[^]*?\*\//g, '')
    .replace(/\s+/g, ' ')
    .replace(/ ?([{};]) ?/g, '$1')
    .replace(/([:,]) /g, '$1')
    .replaceAll(';}', '}')

/** A style sheet that a module imports is loaded with that module, so it adds nothing to the first load of other pages. */
const importedStyles: Plugin = {
  name: 'imported-styles',
  load(id) {
    if (!id.endsWith('.css')) return null
    const text = JSON.stringify(shortened(readFileSync(id, 'utf8')))
    return {
      code: `const sheet = new CSSStyleSheet(); sheet.replaceSync(${text}); document.adoptedStyleSheets.push(sheet)`,
      moduleType: 'js',
    }
  },
}

export async function buildUi(sources: string, target: string): Promise<void> {
  const assets = join(target, 'assets')
  mkdirSync(assets, { recursive: true })
  const built = await rolldown({
    input: join(sources, 'ui/main.tsx'),
    platform: 'browser',
    // pages are loaded by their names
    plugins: [viteDynamicImportVarsPlugin(), viteImportGlobPlugin(), importedStyles],
    logLevel: 'warn',
  })
  const { output } = await built.write({
    dir: assets,
    format: 'esm',
    entryFileNames: '[name]-[hash].js',
    chunkFileNames: '[name]-[hash].js',
    // The modules that every page loads compress better in one file
    codeSplitting: { groups: [{ name: 'shared', tags: ['$initial'] }] },
    comments: { legal: true, annotation: false, jsdoc: false },
    minify: true,
  })
  await built.close()
  const plotStyle = createRequire(import.meta.url).resolve('uplot/dist/uPlot.min.css')
  // Graphs have their own titles and legends
  const plotRules = readFileSync(plotStyle, 'utf8').replace(/\.u-(title|legend|inline|series)[^}]*\}/g, '')
  const style = shortened(plotRules + readFileSync(join(sources, 'ui/style.css'), 'utf8'))
  const styleName = `style-${createHash('sha256').update(style).digest('hex').slice(0, 8)}.css`
  writeFileSync(join(assets, styleName), style)
  // Compresses as strongly as possible, which would take too long while a user waits
  for (const name of [styleName, ...output.map(({ fileName }) => fileName)])
    writeFileSync(join(assets, `${name}.gz`), gzipSync(readFileSync(join(assets, name)), { level: 9 }))
  const main = output.find((chunk) => chunk.type === 'chunk' && chunk.isEntry)!.fileName
  // Addresses are relative. So pages work behind any prefix or proxy, as long as they are one level below the root
  for (const name of icons) copyFileSync(join(sources, 'ui/icons', name), join(target, name))
  const page = (serves: string): string =>
    `<!doctype html><html lang="en" data-serves="${serves}"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>Promhive</title><link rel="icon" href="favicon.svg"><link rel="stylesheet" href="assets/${styleName}"><script type="module" src="assets/${main}"></script></head><body></body></html>\n`
  writeFileSync(join(target, 'index.html'), page('prometheus'))
  writeFileSync(join(target, 'alertmanager.html'), page('alertmanager'))
}
