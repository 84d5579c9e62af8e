// Silences that report each creation and change to the event recorder.
// Changes by peers are not recorded here, because each peer records its own.
import type { Silences } from '../shared-state.ts'
import { silenceCreated, silenceUpdated } from './event-data.ts'
import type { EventRecorder } from './recorder.ts'

export function recordedSilences(silences: Silences, events: EventRecorder): Silences {
  return {
    get: (id) => silences.get(id),
    all: () => silences.all(),
    matching: (labels, options) => silences.matching(labels, options),
    expire: (id) => silences.expire(id),
    count: () => silences.count(),
    onChange: (listener) => silences.onChange(listener),
    async set(draft) {
      // The id differs from the draft's if the silence is new, or replaces one that could not be changed in place
      const id = await silences.set(draft)
      const silence = silences.get(id)
      if (silence !== null) events.record(id === draft.id ? silenceUpdated(silence) : silenceCreated(silence))
      return id
    },
  }
}
