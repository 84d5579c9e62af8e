// People copy the example unit by hand, after `npm install --global` and without `promhive init`.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'

test('the example unit finds the program on the path, and needs no file from init', () => {
  const unit = readFileSync(new URL('../../examples/promhive.service', import.meta.url), 'utf8')
  expect(unit).toMatch(/^ExecStart=\/usr\/bin\/env promhive serve /m)
  expect(unit.match(/\/etc\/promhive\/\S+/g)).toEqual(['/etc/promhive/prometheus.yml'])
})
