// The API of rules warns while a configured group runs on no node.
import { expect, it } from 'vitest'
import { rulesBackend } from '../../../src/server/prometheus/control-backend.ts'

const groupsOf = (names, directory) => names.map((name, i) => ({ name, file: `${directory}/${i}.yml` }))

it.each([
  ['all groups run', ['a', 'a', 'b'], 0],
  ['another node has a further group', ['a', 'a', 'b', 'c'], 0],
  ['a group is moving', ['a', 'a', 'c'], 1],
  ['one of two groups with the same name is moving', ['a', 'b'], 1],
])('warns only of missing groups if %s', async (_, running, count) => {
  const loaded = () => ({ groups: groupsOf(['a', 'a', 'b'], '/here') })
  const warnings = new Set()
  await rulesBackend({ loaded, request: async () => groupsOf(running, '/there') }).groups(warnings)
  expect([...warnings]).toEqual(Array(count).fill(expect.stringContaining('their alerts are missing')))
})
