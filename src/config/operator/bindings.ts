// Writes to the status of each resource whether it is used: into `status.bindings`, as prometheus-operator does, where
// `kubectl get -o yaml` shows it. All nodes of a hive write the same binding, so each waits a different time, and
// writes only if the binding is still missing.
//
// A binding says whether this installation accepts one generation (version of the spec) of the resource. A field
// manager is the name under which the API server remembers who has written a field.
import { crc32c } from '../../core/base/crc32c.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { messageOf } from '../../core/base/errors.ts'
import { pause } from '../../core/ports/pause.ts'
import type { EventPorts } from './events.ts'
import { resourcePaths } from './kinds.ts'
import type { Binding, Resource } from './resource.ts'

/** The owner of the bindings: a Prometheus resource, or the workload that replaces it. */
export type Workload = Readonly<{ namespace: string; name: string }>
/** A `binding` of null is to be removed. */
type Wanted = Readonly<{ resource: Resource; binding: Binding | null }>

const timeoutMs = 10_000
const retryMs = 30_000
/** Longest wait of a node before it writes, so that the nodes do not write at the same time. */
const staggerMsMax = 5_000
const messageCharactersMax = 1000
/** Up to release 0.7, all installations used this field manager. */
const olderManager = 'promhive'
/** The limit of the API server. */
const managerCharactersMax = 128

export class Bindings {
  readonly #workload: Workload
  readonly #ports: EventPorts
  /** The bindings that still have to be written, by the id of their resource. */
  readonly #wanted = new Map<string, Wanted>()
  /** The kinds of resources for which a failure has been logged. */
  readonly #reported = new Set<string>()
  #writing = false
  readonly #stopped = new AbortController()

  constructor(workload: Workload, ports: EventPorts) {
    this.#workload = workload
    this.#ports = ports
  }

  /**
   * Schedules a write, unless the resource's status already has the right binding.
   * @param rejected why the resource is not used; '' if it is used; null if it is not selected, and so has no binding.
   */
  want(id: string, resource: Resource, rejected: string | null): void {
    const binding =
      rejected === null
        ? null
        : {
            isAccepted: rejected === '',
            message: rejected.slice(0, messageCharactersMax),
            generation: resource.generation,
          }
    if (isSame(resource.binding, binding)) this.#wanted.delete(id)
    else this.#wanted.set(id, { resource, binding })
    if (this.#wanted.size > 0 && !this.#writing) void this.#write()
  }

  forget(id: string): void {
    this.#wanted.delete(id)
  }

  stop(): void {
    this.#stopped.abort()
  }

  async #write(): Promise<void> {
    const { clock, reporter } = this.#ports
    this.#writing = true
    const { signal } = this.#stopped
    while (this.#wanted.size > 0 && !signal.aborted) {
      // `reporter` is the host's name, so each node has its own delay
      await pause(clock, crc32c(utf8Bytes(reporter)) % staggerMsMax, signal)
      for (const [id, wanted] of this.#wanted) {
        if (signal.aborted) return
        if ((await this.#apply(wanted)) === 'retry') await pause(clock, retryMs, signal)
        else if (this.#wanted.get(id) === wanted) this.#wanted.delete(id)
      }
    }
    this.#writing = false
  }

  async #apply(wanted: Wanted): Promise<'done' | 'retry'> {
    // A binding is only removed when no field manager owns it, so the older manager must release it too. If this
    // removes the binding of another installation, that installation writes it again
    if (wanted.binding === null && (await this.#patch(wanted, olderManager)) === 'retry') return 'retry'
    return this.#patch(wanted, managerOf(this.#workload))
  }

  /**
   * Uses server-side apply, which replaces earlier bindings of this field manager and leaves those of others unchanged.
   */
  async #patch({ resource, binding }: Wanted, manager: string): Promise<'done' | 'retry'> {
    const { client, server, userAgent, log } = this.#ports
    const { kind, namespace, name } = resource
    const { version, plural } = resourcePaths[kind]
    const status = { bindings: binding === null ? [] : [this.#bindingOf(binding)] }
    let outcome: 'done' | 'retry' = 'retry'
    try {
      // `bodyBytesMax: 0` leaves the size of the response to the client's own limit
      const response = await client.request({
        method: 'PATCH',
        url: `${server}/apis/${version}/namespaces/${encodeURIComponent(namespace)}/${plural}/${encodeURIComponent(name)}/status?fieldManager=${encodeURIComponent(manager)}&force=true`,
        headers: { 'content-type': 'application/apply-patch+yaml', 'user-agent': userAgent },
        body: utf8Bytes(JSON.stringify({ apiVersion: version, kind, metadata: { name, namespace }, status })),
        timeoutMs,
        bodyBytesMax: 0,
      })
      if (response.status < 500 && response.status !== 429) outcome = 'done'
      // 404: the resource is gone, or its definition has no such status yet
      if (response.status >= 300 && response.status !== 404)
        throw new Error(`server answered ${response.status}: ${new TextDecoder().decode(response.body).slice(0, 200)}`)
    } catch (thrown) {
      // logged once for each kind, because usually a right is missing for the whole kind
      if (this.#reported.has(kind)) return outcome
      this.#reported.add(kind)
      log.warn(
        { kind, namespace, name, err: messageOf(thrown) },
        'Cannot write the status of resources of prometheus-operator',
      )
    }
    return outcome
  }

  #bindingOf({ isAccepted, message, generation }: Binding): object {
    const condition = {
      type: 'Accepted',
      status: isAccepted ? 'True' : 'False',
      lastTransitionTime: `${new Date(this.#ports.clock.nowMs()).toISOString().slice(0, 19)}Z`,
      observedGeneration: generation,
      ...(!isAccepted && { reason: 'InvalidConfiguration', message }),
    }
    return { ...keyOf(this.#workload), conditions: [condition] }
  }
}

/** Each installation has its own field manager. With a shared one, they would keep removing each other's bindings. */
function managerOf({ namespace, name }: Workload): string {
  const manager = `promhive/${namespace}/${name}`
  return manager.length <= managerCharactersMax ? manager : `promhive/${namespace}/${crc32c(utf8Bytes(name))}`
}

const keyOf = ({ namespace, name }: Workload) => ({
  group: 'monitoring.coreos.com',
  resource: 'prometheuses',
  name,
  namespace,
})

function isSame(a: Binding | null, b: Binding | null): boolean {
  if (a === null || b === null) return a === b
  return a.isAccepted === b.isAccepted && a.message === b.message && a.generation === b.generation
}

type RawBinding = Readonly<{
  resource?: string
  name?: string
  namespace?: string
  conditions?: readonly Readonly<{ type?: string; status?: string; message?: string; observedGeneration?: number }>[]
}>

/** The binding for this workload in the status of a resource; null if there is none. */
export function readBinding(status: unknown, workload: Workload): Binding | null {
  const { bindings = [] } = (status ?? {}) as Readonly<{ bindings?: readonly RawBinding[] }>
  const own = bindings.find(
    ({ resource, name, namespace }) =>
      resource === 'prometheuses' && name === workload.name && namespace === workload.namespace,
  )
  if (own === undefined) return null
  const accepted = own.conditions?.find(({ type }) => type === 'Accepted')
  return {
    isAccepted: accepted?.status === 'True',
    message: accepted?.message ?? '',
    generation: accepted?.observedGeneration ?? 0,
  }
}
