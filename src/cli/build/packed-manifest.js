// Runs before and after `npm pack`. dist/ contains all dependencies, so the packed file lists them as `inlinedDependencies`, which
// package managers ignore: it installs without a registry. If packing fails in between, `npm run postpack` restores package.json.
import { readFileSync, writeFileSync } from 'node:fs'

const path = new URL('../../../package.json', import.meta.url)
const key = process.argv[2] === 'pack' ? 'inlinedDependencies' : 'dependencies'
writeFileSync(path, readFileSync(path, 'utf8').replace(/"(?:dependencies|inlinedDependencies)":/, `"${key}":`))
