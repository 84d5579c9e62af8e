// The step of a graph in addresses of Prometheus' query page, and as it is typed.
import { expect, it } from 'vitest'
import { readResolution, resolutionText, stepOf, typedResolution } from '../../../../src/web/ui/graphs/resolution.ts'

const hourMs = 3_600_000

it.each([
  ['', '', 15_000],
  ['res_type=auto&res_density=low', 'low', 36_000],
  ['res_type=auto&res_density=medium', '', 15_000],
  ['res_type=auto&res_density=high', 'high', 5_000],
  ['res_type=auto&res_density=x', '', 15_000],
  ['res_type=fixed&res_step=300', '300s', 300_000],
  ['res_type=custom&res_step=0.5', '0.5s', 500],
  ['res_type=custom&res_step=60&step_input=7', '60s', 60_000],
  ['step_input=7', '7s', 7_000],
  ['step_input=7&res_type=auto&res_density=high', 'high', 5_000],
])('%s is shown as "%s" and gives an hour a step of %i ms', (address, shown, stepMs) => {
  const parameters = new URLSearchParams(address)
  const resolution = readResolution((name) => parameters.get(name) ?? '')
  expect([resolutionText(resolution), stepOf(resolution, hourMs)]).toEqual([shown, stepMs])
})

it.each([
  { typed: '', res_type: null, res_density: null, res_step: null },
  { typed: 'high', res_type: 'auto', res_density: 'high', res_step: null },
  { typed: ' 1m30s ', res_type: 'custom', res_density: null, res_step: '90' },
  { typed: '15', res_type: 'custom', res_density: null, res_step: '15' },
])('"$typed", typed, is written as Prometheus writes it', ({ typed, res_type, res_density, res_step }) => {
  expect(typedResolution(typed)).toEqual({ res_type, res_density, res_step, step_input: null })
})

it('refuses what is no step', () => {
  expect(['often', '-5', 'toString'].map(typedResolution)).toEqual([null, null, null])
})
