// Finds and damages the files of real servers.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** Oldest first. `shard` is undefined for a foreign block. */
export function blocksOf({ dataDirectory }) {
  return readdirSync(dataDirectory)
    .filter((name) => /^[0-9A-Z]{26}$/.test(name))
    .sort()
    .map((name) => join(dataDirectory, name))
    .map((path) => ({ path, shard: JSON.parse(readFileSync(join(path, 'meta.json'), 'utf8')).promhive?.shard }))
}

/** @param at counts from the end if it is negative. */
export function flipBit(path: string, at = 100) {
  const bytes = readFileSync(path)
  bytes[(at + bytes.length) % bytes.length] ^= 1
  writeFileSync(path, bytes, { flag: 'r+' })
}

export async function countWithWarnings({ url }, range = '10d') {
  const query = new URLSearchParams({ query: `sum(count_over_time(old[${range}]))`, partial_response: 'true' })
  const { data, warnings = [], error } = await (await fetch(`${url}/api/v1/query?${query}`)).json()
  return error ?? [Number(data.result[0]?.value[1] ?? 0), warnings]
}
