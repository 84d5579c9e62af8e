// Unnamed entries of `remote_write` may have the same URL, for example one for each tenant of a receiver.
import { expect, it } from 'vitest'
import { sending, url } from '../../../support/storage/sending.ts'

const tenant = (name: string) => ({
  url,
  headers: { tenant: name },
  write_relabel_configs: [{ target_label: 'tenant', replacement: name }],
})

it.each([
  ['removes the entry before it', [tenant('b')]],
  ['adds an entry before it', [{ url: `${url}other` }, tenant('a'), tenant('b')]],
  ['swaps the entries', [tenant('b'), tenant('a')]],
  ['names the entry before it', [{ ...tenant('a'), name: 'a' }, tenant('b')]],
  ['names and swaps the entries', ['b', 'a'].map((name) => ({ ...tenant(name), name }))],
])('an entry keeps its backlog when a reload %s', async (_, entries) => {
  const world = sending()
  await world.apply(tenant('a'), tenant('b'))
  world.isDown = (headers) => headers.tenant === 'b'
  await world.append(1)
  await world.apply(...entries)
  world.isDown = () => false
  await world.append(2)
  await world.stop()
  expect(world.values('tenant="b"')).toEqual([1, 2])
  expect(world.values('tenant="a"')).toEqual(entries.length > 1 ? [1, 2] : [1])
})

it.each(['reload', 'restart'])('an entry keeps its backlog when its path is corrected with a %s', async (event) => {
  const world = sending()
  await world.apply({ url: `${url}wrong` })
  world.isDown = () => true
  await world.append(1)
  if (event === 'restart') {
    await world.stop()
    world.restart()
  }
  await world.apply({ url })
  world.isDown = () => false
  await world.append(2)
  await world.stop()
  expect(world.values()).toEqual([1, 2])
})

it('entries whose URLs differ only in the password both send', async () => {
  const world = sending()
  await world.apply(...['a', 'b'].map((name) => ({ ...tenant(name), url: `http://user:${name}@receiver/` })))
  await world.append(1)
  await world.stop()
  expect([world.values('tenant="a"'), world.values('tenant="b"')]).toEqual([[1], [1]])
})
