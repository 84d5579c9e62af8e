// Prettier wraps code, but not comments and Markdown. These tests hold their widths.
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { root, sourceFiles } from './source.ts'

const read = (path) => readFileSync(join(root, path), 'utf8')

function longLines(path, text, width, isProse) {
  return text.split('\n').flatMap((line, i) => (line.length > width && isProse(line) ? [path + ':' + (i + 1)] : []))
}

/** False for a line that consists of one word, link or code span. */
const canBeBroken = (text) =>
  text
    .replace(/`[^`]*`|\[[^\]]*\]\([^)]*\)|<a id="[^"]*"><\/a>/g, 'x')
    .trim()
    .includes(' ')

it('comments are no wider than code, except for diagrams and tables', () => {
  const { printWidth } = JSON.parse(read('.prettierrc.json'))
  const isProse = (line) => {
    const text = /^\s*(?:\/\/|\/\*\*|\*) (.*)/.exec(line)?.[1]
    return (
      text !== undefined &&
      canBeBroken(text) &&
      !/[\u2190-\u21ff\u2500-\u25ff]|\S {2,}\S|^@type|^(oxlint|prettier)-/.test(text)
    )
  }
  expect(sourceFiles().flatMap(({ path, text }) => longLines(path, text, printWidth, isProse))).toEqual([])
})

it('Markdown prose is at most 120 columns wide', () => {
  const listed = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard', '*.md'], {
    cwd: root,
    encoding: 'utf8',
  })
  const pages = listed.split('\n').filter((path) => path !== '' && existsSync(join(root, path)))
  expect(pages).toContain('README.md')
  const withoutCode = (text) => text.replace(/^ *```[^]*?^ *```/gm, (block) => block.replace(/./g, ''))
  const isProse = (line) => !/^\s*[|#<]/.test(line) && canBeBroken(line.replace(/^\s*(-|\d+\.) /, ''))
  expect(pages.flatMap((path) => longLines(path, withoutCode(read(path)), 120, isProse))).toEqual([])
})
