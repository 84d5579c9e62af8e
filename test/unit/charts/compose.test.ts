// docker-compose.yml
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { parse } from 'yaml'

it('no two services build the same image tag', () => {
  const { services } = parse(readFileSync(join(import.meta.dirname, '../../../docker-compose.yml'), 'utf8'), { merge: true })
  // Without `image`, Compose derives the tag from the name of the service
  const tags = Object.entries(services).flatMap(([name, { build, image }]) => (build === undefined ? [] : [image ?? `project-${name}`]))
  expect(tags.length).toBeGreaterThan(0)
  expect(tags).toEqual([...new Set(tags)])
})
