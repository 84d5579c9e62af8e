import { lstatSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { root } from '../support/server.ts'

it('runs no script through a symbolic link, which git checks out as a text file on Windows', () => {
  const { scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const programs = JSON.stringify(scripts).match(/(?<=node )[\w/-]+\.[jt]s/g)

  expect(programs.filter((path) => lstatSync(join(root, path)).isSymbolicLink())).toEqual([])
})
