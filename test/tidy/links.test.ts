// Links between the pages of the documentation lead somewhere, headings included, and so do the paths of the code that
// they name.
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { expect, it } from 'vitest'
import { bundledLicences } from '../../scripts/build/licences.ts'
import { root, sourceFiles } from './source.ts'

const pages = globSync(['*.md', '{actors,cluster,docs,protocols,scripts,src,test}/**/*.md'], { cwd: root })

/** Headings as GitHub makes anchors of them. */
function anchors(path: string): string[] {
  return Array.from(readFileSync(path, 'utf8').matchAll(/^#+ (.*)$/gm), ([, heading]) =>
    heading!
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  )
}

it('links lead somewhere, also in the packages', () => {
  const { files } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { files: string[] }
  const isPackaged = (path: string): boolean => files.some((file) => `${path}/`.startsWith(`${file}/`))
  expect(pages.length).toBeGreaterThan(4)
  const broken: string[] = []
  for (const page of pages) {
    const from = join(root, page)
    for (const [, target] of readFileSync(from, 'utf8').matchAll(/\]\(([^)\s]+)\)/g)) {
      if (/^[a-z]+:/.test(target!)) continue
      const [path, anchor] = target!.split('#')
      const to = path === '' ? from : join(dirname(from), path!)
      if (!existsSync(to)) broken.push(`${page}: ${target}`)
      else if (isPackaged(page) && !isPackaged(relative(root, to)))
        broken.push(`${page}: ${target} is not among the files in package.json`)
      else if (anchor !== undefined && !anchors(to).includes(anchor))
        broken.push(`${page}: no heading ${relative(root, to)}#${anchor}`)
    }
  }
  expect(broken).toEqual([])
})

it('paths of the code in the pages exist', () => {
  const text = pages
    .filter((page) => page !== 'CHANGELOG.md')
    .map((page) => readFileSync(join(root, page), 'utf8'))
    .join('\n')
  const named = Array.from(
    text.matchAll(/`((?:src|actors|cluster|protocols|scripts|test|docs|examples)\/[\w./-]*)`/g),
    ([, path]) => path!,
  )
  expect(named.length).toBeGreaterThan(30)
  expect(named.filter((path) => !existsSync(join(root, path)))).toEqual([])
})

it('paths in the README of a folder exist, in that folder or from the root', () => {
  const readmes = pages.filter((page) => /^(src\/\w+|actors|cluster|protocols|scripts)\/README\.md$/.test(page))
  expect(readmes.length).toBeGreaterThan(15)

  const missing = readmes.flatMap((page) =>
    Array.from(readFileSync(join(root, page), 'utf8').matchAll(/`([\w./-]+(?:\/|\.[jt]sx?))`/g), ([, path]) => path)
      .filter((path) => ![dirname(page), '.'].some((folder) => existsSync(join(root, folder, path))))
      .map((path) => `${page}: ${path}`),
  )
  expect(missing).toEqual([])
})

it('the dependencies in package.json are the packages that the program imports, and each has its line in ARCHITECTURE.md', () => {
  const { inlinedDependencies: dependencies, ...manifest } = JSON.parse(
    readFileSync(join(root, 'package.json'), 'utf8'),
  ) as Record<string, object>
  const section = readFileSync(join(root, 'ARCHITECTURE.md'), 'utf8').split('## Dependencies')[1]!.split('\n## ')[0]!
  const rows = Array.from(section.matchAll(/^\| (`[^|]+`) \|/gm), ([, names]) =>
    names!.replaceAll('`', '').split(', '),
  ).flat()
  const program = sourceFiles().filter(({ path }) => /^(src|actors|cluster|protocols)\//.test(path))
  const imported = program.flatMap(({ text }) =>
    Array.from(
      text.matchAll(/^(?:import|export|\}) .*?from '((?:@[\w-]+\/)?[a-z][\w-]*)(?:\/[^']*)?'/gm),
      ([, name]) => name!,
    ),
  )
  const styles = readFileSync(join(root, 'src/web/ui/design/base.css'), 'utf8')
  imported.push(...Array.from(styles.matchAll(/^@import '(@[\w-]+\/[\w-]+)/gm), ([, name]) => name!))
  expect(new Set(Object.keys(dependencies!))).toEqual(new Set(imported))
  expect(new Set(rows)).toEqual(new Set(Object.keys(dependencies!)))
  expect(manifest.devDependencies).toMatchObject(dependencies)
  // Any other kind makes a global install from git fail at random: see scripts/build/global-install.js
  expect(Object.keys(manifest).filter((key) => /dependencies$/i.test(key))).toEqual(['devDependencies'])
})

it('every bundled library has the text of its licence', () => {
  const entries = bundledLicences(root).split(/^==> /m).slice(1)
  expect(entries.length).toBeGreaterThan(30)
  expect(entries.filter((entry) => !/copyright|public domain/i.test(entry))).toEqual([])
})
