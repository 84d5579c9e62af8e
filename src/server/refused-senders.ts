// Shows on the server's pages that its embedded Alertmanager or Pushgateway refuses a sender for lack of a login. The
// sender, such as a cron job, often reports this to nobody.
import { manualTopics } from '../../protocols/http/manual-topics.ts'
import type { EmbeddedPart } from '../config/inherited-flags.ts'
import { dayMs } from '../core/base/time/units.ts'
import type { FinishedWrite } from '../web/api/edge/server.ts'
import type { Notifications } from '../web/api/prometheus/notifications.ts'

const kinds = {
  alertmanager: {
    path: /\/api\/v2\/alerts$/,
    notice: 'The embedded Alertmanager has refused alerts without a login. Give their sender one with the right write.',
  },
  pushgateway: {
    path: /\/metrics\/job[/@]/,
    notice: 'The embedded Pushgateway has refused pushes without a login. Give their sender one with the role sender.',
  },
} as const

const sendersMax = 10
const senderLengthMax = 200

export type RefusedSendersDependencies = Readonly<{
  notices: Pick<Notifications, 'add' | 'remove'>
  monotonicMs: () => number
}>

export class RefusedSenders {
  readonly #deps: RefusedSendersDependencies
  /** When each sender, which is an address with a path, was last refused. */
  readonly #refusedMs = { alertmanager: new Map<string, number>(), pushgateway: new Map<string, number>() }

  constructor(deps: RefusedSendersDependencies) {
    this.#deps = deps
  }

  note(part: EmbeddedPart, { client, path, status, hasLogin }: FinishedWrite): void {
    const refusedMs = this.#refusedMs[part]
    const isRefused = status === 401 && !hasLogin
    if ((!isRefused && refusedMs.size === 0) || !kinds[part].path.test(path)) return

    const sender = `${client} to ${path}`.slice(0, senderLengthMax)
    // Some clients, such as wget, send their login only after a refusal
    if (status < 300 && refusedMs.delete(sender)) this.#show(part)

    const isNew = !refusedMs.has(sender)
    if (!isRefused || (isNew && refusedMs.size >= sendersMax)) return
    refusedMs.set(sender, this.#deps.monotonicMs())
    if (isNew) this.#show(part)
  }

  /** A refusal is shown for a day, so that one of a nightly job is seen. */
  forgetOld(): void {
    for (const part of ['alertmanager', 'pushgateway'] as const)
      for (const [sender, refusedMs] of this.#refusedMs[part]) {
        if (this.#deps.monotonicMs() - refusedMs < dayMs) continue
        this.#refusedMs[part].delete(sender)
        this.#show(part)
      }
  }

  #show(part: EmbeddedPart): void {
    const { notices } = this.#deps
    const senders = [...this.#refusedMs[part].keys()]
    if (senders.length === 0) notices.remove(kinds[part].notice)
    else notices.add(kinds[part].notice, senders, manualTopics.users)
  }
}
