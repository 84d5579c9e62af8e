// /silences of an Alertmanager: silences with their author, reason and duration, and the number of alerts that they currently affect.
import { useEffect, useMemo, useState } from 'preact/hooks'
import { go, useAddress, useChoices, useParameter } from '../navigation/address.ts'
import { messageOf } from '../server/api.ts'
import { sendChange } from '../server/changes.ts'
import type { SentAlert } from '../alerts/alerts-of-alertmanager.ts'
import { may } from '../server/caller.ts'
import { nowMs } from '../server/clock.ts'
import { useApi } from '../server/load.ts'
import { alertmanagerPath } from '../server/where-alertmanagers-are.ts'
import { matchersText } from '../alerts/matchers.ts'
import { Button } from '../design/button.tsx'
import { Chips, Filter, stateChips } from '../design/choices.tsx'
import { matches, agoText, durationText, timeText } from '../text.ts'
import { Problem } from '../design/notice.tsx'
import { State } from '../design/state.tsx'
import { SilenceForm, type Draft } from './silences/silence-form.tsx'

export type Silence = Draft & Readonly<{ id: string; status: Readonly<{ state: 'active' | 'pending' | 'expired' }> }>
type Undo = Readonly<{ text: string; run: () => Promise<unknown> }>

const undoMs = 10_000

export default function SilencesPage() {
  const { parameters } = useAddress()
  const silences = useApi<readonly Silence[]>(alertmanagerPath('api/v2/silences'), {}, 10_000)
  const { answer } = silences
  const silenced = useApi<readonly SentAlert[]>(alertmanagerPath('api/v2/alerts'), { active: 'false' }, 10_000)
  const muted = useMemo(() => {
    const counts = new Map<string, number>()
    for (const { status } of silenced.answer?.data ?? []) for (const one of status.silencedBy) counts.set(one, (counts.get(one) ?? 0) + 1)
    return counts
  }, [silenced.answer])
  const again = (): void => {
    silences.again()
    silenced.again()
  }
  const [state, chooseState] = useChoices('state')
  const [search, setSearch] = useParameter('search')
  const [id, setId] = useParameter('id')
  const [undo, setUndo] = useState<Undo | null>(null)
  const [failure, setFailure] = useState('')
  useEffect(() => {
    if (undo === null) return
    const timer = window.setTimeout(() => setUndo(null), undoMs)
    return () => window.clearTimeout(timer)
  }, [undo])
  const all = answer?.data ?? []
  const run = (what: () => Promise<unknown>, next: Undo | null): void => {
    setFailure('')
    what().then(
      () => (setUndo(next), again()),
      (thrown: unknown) => setFailure(messageOf(thrown)),
    )
  }
  const expire = (silence: Silence): void =>
    run(() => sendChange('DELETE', alertmanagerPath(`api/v2/silence/${silence.id}`)), {
      text: 'The silence has ended.',
      run: () => sendChange('POST', alertmanagerPath('api/v2/silences'), { ...draftOf(silence), startsAt: laterOf(silence.startsAt) }),
    })
  if (parameters.has('new') && may('silence')) {
    const edited = all.find((silence) => silence.id === id)
    if (id !== '' && answer === null) return null
    return (
      <SilenceForm
        edited={edited === undefined ? null : { id: edited.status.state === 'expired' ? '' : edited.id, ...draftOf(edited) }}
        filter={parameters.get('filter') ?? ''}
        comment={parameters.get('comment') ?? ''}
        done={(made) => {
          go('silences')
          again()
          if (made !== '')
            setUndo({ text: 'The silence is set.', run: () => sendChange('DELETE', alertmanagerPath(`api/v2/silence/${made}`)) })
        }}
      />
    )
  }
  // expired silences are only displayed on request
  const wanted = state.length > 0 ? state : id === '' ? ['active', 'pending'] : ['active', 'pending', 'expired']
  const filter = parameters.get('filter') ?? ''
  const shown = all.filter(
    (silence) =>
      (id === '' || silence.id === id) &&
      wanted.includes(silence.status.state) &&
      matches(`${search} ${filter.replace(/^\{|\}$/g, '')}`.trim(), `${matchersText(silence.matchers)} ${silence.comment} ${silence.createdBy} ${silence.id}`), // prettier-ignore
  )
  return (
    <>
      <div class="bar">
        <h1>Silences</h1>
        <Filter value={search} set={setSearch} what="silences" />
        <Chips
          chips={stateChips(
            { active: 'Active', pending: 'Not begun', expired: 'Ended' },
            all.map(({ status }) => status.state),
          )}
          chosen={state}
          choose={chooseState}
          waits={answer === null}
        />
        {id !== '' && <Button onClick={() => setId('')}>Show all</Button>}
        {may('silence') && (
          <Button class="main push" onClick={() => go('silences', new URLSearchParams({ new: '1' }))}>
            New silence
          </Button>
        )}
      </div>
      <Problem text={failure} />
      <div role="status">
        {undo !== null && (
          <p class="notice">
            {undo.text} <Button onClick={() => run(undo.run, null)}>Undo</Button>
          </p>
        )}
      </div>
      {silences.state === 'current' && shown.length === 0 && (
        <p class="empty">{id !== '' ? `There is no silence ${id}: it may have been deleted some time after its end.` : 'No silences.'}</p>
      )}
      {shown.length > 0 && (
        <ul class="alerts">
          {shown.slice(0, 500).map((silence) => (
            <OneSilence
              key={silence.id}
              silence={silence}
              muted={silenced.answer === null ? undefined : (muted.get(silence.id) ?? 0)}
              expire={() => expire(silence)}
            />
          ))}
        </ul>
      )}
      {shown.length > 500 && <p class="hint">{shown.length - 500} more: filter to see them.</p>}
    </>
  )
}

function OneSilence({ silence, muted, expire }: { silence: Silence; muted: number | undefined; expire: () => void }) {
  const { id, status, matchers, comment, createdBy, startsAt, endsAt } = silence
  const now = status.state
  return (
    <li class={now === 'active' && muted !== 0 ? 'pending' : 'quieted'}>
      <State of={now === 'active' ? 'waiting' : 'off'}>{now === 'pending' ? 'not begun' : now === 'expired' ? 'ended' : now}</State>
      <div>
        <code class="name">{matchersText(matchers)}</code>
        <div>
          <span class="name">{comment}</span> <span class="quiet">by {createdBy}</span>
        </div>
      </div>
      <div class="fate">
        {now === 'active' && muted !== undefined && (
          <span>{muted === 0 ? <State of="off">mutes nothing now</State> : `mutes ${muted} now`}</span>
        )}
        {may('silence') && (
          <a href={`silences?${new URLSearchParams({ new: '1', id }).toString()}`}>{now === 'expired' ? 'Set again' : 'Edit'}</a>
        )}
        {now !== 'expired' && may('silence') && (
          <Button kind="link" onClick={expire}>
            End now
          </Button>
        )}
      </div>
      <div class="figures" title={`${timeText(Date.parse(startsAt))} – ${timeText(Date.parse(endsAt))}`}>
        {now === 'expired'
          ? `ended ${agoText(endsAt)}`
          : now === 'pending'
            ? `begins in ${durationText(Date.parse(startsAt) - nowMs())}`
            : `${durationText(Math.max(0, Date.parse(endsAt) - nowMs()))} left`}
      </div>
    </li>
  )
}

/** The given time, or the current time if it is in the past. */
const laterOf = (time: string): string => new Date(Math.max(Date.parse(time), nowMs())).toISOString()

const draftOf = ({ matchers, startsAt, endsAt, createdBy, comment, annotations = {} }: Silence): Draft => ({
  matchers: matchers.map(({ name, value, isRegex, isEqual }) => ({ name, value, isRegex, isEqual })),
  startsAt,
  endsAt,
  createdBy,
  comment,
  annotations,
})
