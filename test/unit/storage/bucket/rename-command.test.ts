// Users paste the command that a server suggests after a change of its external labels.
import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { withBucket } from '../../../../src/cli/tool/bucket.ts'
import { duplicateWarning, renameQuestion } from '../../../../src/storage/bucket/identity/renames.ts'

it.each([renameQuestion, duplicateWarning])('gives a shell each label as one argument', (message) => {
  const [, flags] = /run "promhive tool bucket rename (.*)" with the --objstore.config-file/.exec(
    message(['site', "Bob's lab"], ['site', 'R&D $HOME']),
  )
  const words = execFileSync('sh', ['-c', `printf '%s\\n' ${flags}`], { encoding: 'utf8' })
  expect(words).toBe("--from=site=Bob's lab\n--to=site=R&D $HOME\n")
})

it('names the flag that a command without a bucket lacks', async () => {
  await expect(withBucket({}, null, async () => 0)).rejects.toThrow('no bucket is given: add --objstore.config-file')
})
