// Runs before and after `npm pack`, so that the packed package.json names its commit.
// If packing fails in between, `npm run postpack` restores the file.
import { readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { releaseInfo } from './release-info.js'

const root = fileURLToPath(new URL('../..', import.meta.url))
const path = `${root}package.json`
const promhive = process.argv[2] === 'pack' ? releaseInfo(root) : undefined
writeFileSync(path, `${JSON.stringify({ ...JSON.parse(readFileSync(path, 'utf8')), promhive }, null, 2)}\n`)
