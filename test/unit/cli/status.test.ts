// `promhive status` against a server that only returns fixed responses.
import { expect, it, onTestFinished } from 'vitest'
import { printStatus } from '../../../src/cli/status/status.ts'
import { Exporter } from '../../support/exporter.ts'

it('shows every kind of blind spot, although one job has hundreds', async () => {
  const entry = (kind: string, id: string) => ({ kind, id, message: `about ${kind}` })
  const senders = Array.from({ length: 100 }, (_, i) => entry('silent-sender', `s${i}`))
  const responses = {
    '/api/v1/targets': { data: { activeTargets: [] } },
    '/api/v1/query': { data: { result: [] } },
    '/api/v1/notifications': { data: [] },
    '/api/v1/status/runtimeinfo': { data: {} },
    '/api/promhive/incidents': { data: { total: 0, incidents: [] } },
    '/api/promhive/blind-spots': {
      data: [...senders, entry('dead-rule', 'd'), entry('failing-receiver', 'f')],
      omitted: 200,
    },
  }
  const server = await Exporter.start((request, response) =>
    response.end(JSON.stringify({ status: 'success', ...responses[request.url.split('?')[0]] })),
  )
  onTestFinished(() => server.stop())

  const lines = []
  await printStatus({ url: `http://${server.address}`, 'http.config.file': '' }, { print: (line) => lines.push(line) })
  expect(lines.slice(lines.indexOf('Blind spots: 302') + 1, lines.indexOf('  and 292 more'))).toEqual([
    '  s0 about silent-sender',
    '  d about dead-rule',
    '  f about failing-receiver',
    ...senders.slice(1, 8).map(({ id }) => `  ${id} about silent-sender`),
  ])
})
