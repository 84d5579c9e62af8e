import { openReceivers } from '../../../src/alerting/alertmanager/receivers/open.ts'
import type { ReceiverDependencies } from '../../../src/alerting/alertmanager/receivers/dependencies.ts'
import { openTemplates } from '../../../src/alerting/alertmanager/templates/templates.ts'
import type { Receiver } from '../../../src/alerting/alertmanager/notification.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { checkReceiverGlobals, receiverGlobalFields } from '../../../src/alerting/alertmanager/receivers/global.ts'
import { inheritReceiver, receiverConfig } from '../../../src/alerting/alertmanager/receivers/receiver.ts'
import { Reader, field, struct } from '../../../src/core/schema/schema.ts'
import { nodeClouds } from '../../../src/core/ports/node/clouds/clouds.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedNetwork } from '../../../src/core/ports/simulated/http.ts'
import type { ServedResponse } from '../../../src/core/ports/simulated/http.ts'
import { parseYaml } from '../../../src/core/yaml/tree.ts'

const file = struct('config.plain', {
  global: field(struct('config.plain', receiverGlobalFields, { check: checkReceiverGlobals })),
  receiver: field(receiverConfig),
})

/** The integrations of a receiver, from its part of a configuration. */
export function receiversOf(
  receiver: object,
  global: object,
  parts: Omit<ReceiverDependencies, 'templates' | 'logger'>,
): readonly Receiver[] {
  const tree = parseYaml(JSON.stringify({ global, receiver: { name: 'team.a', ...receiver } }), 'alertmanager.yml')
  const reader = new Reader(tree, { file: 'alertmanager.yml' })
  const value = file.read(tree.root, reader, '')!
  const options = inheritReceiver(value.receiver, value.global, reader, { isTrusted: true })
  if (reader.problems.length > 0)
    throw new Error(reader.problems.map(({ path, message }) => `${path}: ${message}`).join('\n'))
  const opened = openTemplates([], parts.clock)
  if (opened.kind === 'failed') throw new Error(opened.message)
  return openReceivers(options, { ...parts, templates: opened.templates, logger: silentLogger })
}

export type ServiceAnswer = ServedResponse & { text?: string; delayMs?: number }
export type Request = { line: string; headers: Readonly<Record<string, string>>; body: string }

/**
 * A network whose hosts all give the answers of a list, one after the other, the last one for ever. Files are those of
 * `files`.
 */
export function serviceWorld(
  answers: readonly ServiceAnswer[],
  hosts: readonly string[],
  files: Readonly<Record<string, string>> = {},
) {
  const clock = simulatedClock(Date.parse('2026-01-02T04:00:00Z'))
  const network = simulatedNetwork(clock, seededRng(1))
  const requests: Request[] = []
  for (const host of hosts) {
    network.serve(host, async ({ method, url, headers, body }) => {
      requests.push({
        line: `${method} ${url.href}`,
        headers,
        body: body === undefined ? '' : new TextDecoder().decode(body),
      })
      const { text, delayMs = 0, ...answer } = answers[Math.min(requests.length, answers.length) - 1]!
      if (delayMs > 0) await clock.sleep(delayMs)
      return text === undefined ? answer : { ...answer, body: new TextEncoder().encode(text) }
    })
  }
  const parts = {
    clock,
    http: network.http('am'),
    mail: { send: () => Promise.reject(new Error('no mail here')) },
    clouds: nodeClouds(),
    environment: {},
    files: {
      exists: (path: string): boolean => path in files,
      read(path: string): Uint8Array {
        const text = files[path]
        if (text === undefined) throw new Error(`open ${path}: no such file or directory`)
        return new TextEncoder().encode(text)
      },
    },
  }
  return { clock, requests, parts }
}

/** Lets virtual time pass until the work is done. */
export async function settled<T>(clock: { advance: (ms: number) => Promise<void> }, work: Promise<T>): Promise<T> {
  let done = false
  const ended = work.finally(() => (done = true))
  ended.catch(() => {}) // whoever waits for it comes later
  for (let i = 0; i < 100 && !done; i++) await clock.advance(100)
  return ended
}
