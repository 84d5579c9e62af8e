// Builds the web application in dist/ui: files with hashes in their names, each also in a compressed form, and the page
// that loads them. The manual is part of it.
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { rolldown } from 'rolldown'
import { viteImportGlobPlugin } from 'rolldown/experimental'
import { writeManual } from './manual/write.ts'
import { componentStyles, globalStyles, hashedName } from './styles.ts'

/** Files that browsers request with these names. */
const icons = ['favicon.svg', 'favicon.ico', 'manifest.json']

export async function buildUi(sources: string, target: string): Promise<void> {
  const assets = join(target, 'assets')
  mkdirSync(assets, { recursive: true })
  const built = await rolldown({
    input: join(sources, 'web/ui/main.tsx'),
    platform: 'browser',
    // The application imports its pages with `import.meta.glob`, which needs Vite's plugin
    plugins: [viteImportGlobPlugin(), componentStyles()],
    logLevel: 'warn',
    // Of the icon library's thousands of files, only those in use are read
    experimental: { lazyBarrel: true },
  })
  const { output } = await built.write({
    dir: assets,
    format: 'esm',
    entryFileNames: '[name]-[hash].js',
    chunkFileNames: '[name]-[hash].js',
    // The modules that every page loads compress better in one file
    codeSplitting: { groups: [{ name: 'shared', tags: ['$initial'] }] },
    // THIRD-PARTY-LICENSES has the notices, which every icon would repeat
    comments: { legal: false, annotation: false, jsdoc: false },
    minify: true,
  })
  await built.close()
  const { css, fonts } = await globalStyles(join(sources, 'web/ui/design/base.css'))
  const styleName = hashedName('style.css', css)
  for (const [name, content] of [[styleName, css] as const, ...fonts]) writeFileSync(join(assets, name), content)
  // The browser would otherwise find the typeface only when it lays out the first text
  const font = [...fonts.keys()].find((name) => name.startsWith('geist-latin-wght'))!
  // Compress at the highest level now, because that would take too long during a request
  for (const name of [styleName, ...output.map(({ fileName }) => fileName)])
    writeFileSync(join(assets, `${name}.gz`), gzipSync(readFileSync(join(assets, name)), { level: 9 }))
  const main = output.find((chunk) => chunk.type === 'chunk' && chunk.isEntry)!.fileName
  // Addresses are relative. So pages work behind any prefix or proxy, as long as they are one level below the root
  for (const name of icons) copyFileSync(join(sources, 'web/ui/icons', name), join(target, name))
  writeManual(join(sources, '..'), join(target, 'manual'))
  const page = (serves: string): string =>
    `<!doctype html><html lang="en" data-serves="${serves}"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>Promhive</title><link rel="icon" href="favicon.svg"><link rel="preload" href="assets/${font}" as="font" crossorigin><link rel="stylesheet" href="assets/${styleName}"><script type="module" src="assets/${main}"></script></head><body></body></html>\n`
  writeFileSync(join(target, 'index.html'), page('prometheus'))
  writeFileSync(join(target, 'alertmanager.html'), page('alertmanager'))
}
