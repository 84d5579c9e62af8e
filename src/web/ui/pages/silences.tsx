// /silences of an Alertmanager: silences with their author, reason and duration, and the number of alerts that they
// currently affect. Below them are the schedules, and the time intervals that are muting alerts.
//
// In the URL, `new` opens the form, `id` selects one silence, and `filter` has matchers for the list or the form.
// `edit` or `copy` fills the form from a schedule.
import { BellOff, Plus } from 'lucide'
import { useEffect, useMemo, useState } from 'preact/hooks'
import {
  isScheduleId,
  parseOccurrenceId,
  schedulesPath,
  type ScheduleResponse,
  type ScheduleWarnings,
} from '../../../../protocols/http/schedules.ts'
import { go, useAddress, useChoices, useParameter } from '../navigation/address.ts'
import { messageOf } from '../server/api.ts'
import { sendChange } from '../server/changes.ts'
import type { SentAlert } from '../alerts/alerts-of-alertmanager.ts'
import { may } from '../server/caller.ts'
import { useApi } from '../server/load.ts'
import { alertmanagerPath } from '../server/where-alertmanagers-are.ts'
import { matchersText } from '../alerts/matchers.ts'
import { Button } from '../design/button.tsx'
import { Chips, Filter, stateChips } from '../design/choices.tsx'
import { matches } from '../text.ts'
import { Notice, Problem } from '../design/notice.tsx'
import { SilenceForm, type ScheduleTemplate } from './silences/silence-form.tsx'
import { Dialog } from '../design/dialog.tsx'
import { Empty } from '../design/empty.tsx'
import { List } from '../design/list.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { MutingIntervals, useMutingIntervals } from './silences/muting-intervals.tsx'
import { ScheduleList } from './silences/schedule-list.tsx'
import { Warnings } from './silences/schedule-warnings.tsx'
import { draftOf, isCancelledWindow, recreatedDraft } from './silences/silence-drafts.ts'
import { SilenceRow, type Silence } from './silences/silence-row.tsx'
import styles from './silences/silences.module.css'

/** A notice about the last change. For `undoMs`, it offers `run`, which reverts the change. */
type Undo = Readonly<{ text: string; run: () => Promise<unknown> }>

const undoMs = 10_000
const shownMax = 500

export default function SilencesPage() {
  const { parameters } = useAddress()
  const silences = useApi<readonly Silence[]>(alertmanagerPath('api/v2/silences'), { everyMs: 10_000 })
  const { answer } = silences
  const suppressedAlerts = useApi<readonly SentAlert[]>(alertmanagerPath('api/v2/alerts'), {
    parameters: { active: 'false' },
    everyMs: 10_000,
  })
  const alertCountBySilence = useMemo(() => {
    const counts = new Map<string, number>()
    for (const { status } of suppressedAlerts.answer?.data ?? [])
      for (const silenceId of status.silencedBy) counts.set(silenceId, (counts.get(silenceId) ?? 0) + 1)
    return counts
  }, [suppressedAlerts.answer])
  const schedules = useApi<readonly ScheduleResponse[]>(alertmanagerPath(schedulesPath), { everyMs: 10_000 })
  const intervals = useMutingIntervals()
  const reload = (): void => {
    schedules.again()
    silences.again()
    suppressedAlerts.again()
  }

  const [chosenStates, chooseState] = useChoices('state')
  const [search, setSearch] = useParameter('search')
  const [id, setId] = useParameter('id')

  const [undo, setUndo] = useState<Undo | null>(null)
  const [failure, setFailure] = useState('')
  const [warnings, setWarnings] = useState<ScheduleWarnings['warnings']>()
  useEffect(() => {
    if (undo === null) return
    const timer = window.setTimeout(() => setUndo(null), undoMs)
    return () => window.clearTimeout(timer)
  }, [undo])

  const allSilences = (answer?.data ?? []).filter((silence) => !isCancelledWindow(silence))
  /** Sends a change. On success, reloads the list and offers `nextUndo`. */
  const run = (send: () => Promise<unknown>, nextUndo: Undo | null): void => {
    setFailure('')
    send().then(
      (response) => {
        setWarnings((response as ScheduleWarnings).warnings)
        setUndo(nextUndo)
        reload()
      },
      (thrown: unknown) => setFailure(messageOf(thrown)),
    )
  }
  const expire = (silence: Silence): void =>
    run(() => sendChange('DELETE', alertmanagerPath(`api/v2/silence/${silence.id}`)), {
      text: 'The silence has expired.',
      run: () => recreate(silence),
    })

  const isEditing = parameters.has('new') && may('silence')
  const template = templateOf(parameters, schedules.answer?.data ?? [])
  const needsTemplate = parameters.has('edit') || parameters.has('copy')
  // The form takes its initial values only once, so it waits for the silence or schedule that the URL names
  const waitsForSilence = id !== '' && answer === null
  const waitsForTemplate = needsTemplate && template === undefined
  const hasFormData = !waitsForSilence && !waitsForTemplate
  /** @param createdId '' if the form has created no silence. */
  const closeForm = (createdId: string): void => {
    // Replaces the history entry, because the back button must not offer to set the same silence again
    go('silences', new URLSearchParams(), { replace: true })
    reload()
    if (createdId !== '')
      setUndo({
        text: `The ${isScheduleId(createdId) ? 'schedule' : 'silence'} is set.`,
        run: () => sendChange('DELETE', alertmanagerPath(`api/v2/silence/${createdId}`)),
      })
  }

  // Expired silences are shown only if the user chooses that state, or selects one by its id
  const defaultStates = id === '' ? ['active', 'pending'] : ['active', 'pending', 'expired']
  const shownStates = chosenStates.length > 0 ? chosenStates : defaultStates
  const filterWithoutBraces = (parameters.get('filter') ?? '').replace(/^\{|\}$/g, '')
  const searchText = `${search} ${filterWithoutBraces}`.trim()
  const isSelected = (entry: Silence | ScheduleResponse): boolean =>
    (id === '' || entry.id === id) &&
    matches(searchText, `${matchersText(entry.matchers)} ${entry.comment} ${entry.createdBy} ${entry.id}`)

  const shownSchedules = (schedules.answer?.data ?? []).filter(isSelected)
  // The row of a schedule has its next windows, so their silences are shown only on request
  const isInSchedule = (silence: Silence): boolean => chosenStates.length === 0 && isNextWindow(silence, shownSchedules)
  const shownSilences = allSilences.filter(
    (silence) => shownStates.includes(silence.status.state) && isSelected(silence) && !isInSchedule(silence),
  )
  const shownIntervals =
    id === '' && intervals !== null ? intervals.filter(({ name }) => matches(searchText, name)) : []

  // "No silences" suggests that nothing is muted, so it needs all three lists to be loaded and empty
  const areListsCurrent = intervals !== null && silences.state === 'current' && schedules.state === 'current'
  const isEmpty = areListsCurrent && [shownSilences, shownSchedules, shownIntervals].every((list) => list.length === 0)
  return (
    <>
      <PageHeader title="Silences">
        {may('silence') && (
          <Button kind="primary" icon={Plus} onClick={() => go('silences', new URLSearchParams({ new: '1' }))}>
            New silence
          </Button>
        )}
      </PageHeader>
      {parameters.has('new') && !may('silence') && <MissingRight />}
      {isEditing && hasFormData && (
        <FormDialog
          silence={allSilences.find((silence) => silence.id === id)}
          template={template}
          parameters={parameters}
          done={closeForm}
        />
      )}
      <div class="bar">
        <Filter value={search} set={setSearch} what="silences" />
        <Chips
          chips={stateChips(
            { active: 'Active', pending: 'Pending', expired: 'Expired' },
            allSilences.map(({ status }) => status.state),
          )}
          chosen={chosenStates}
          choose={chooseState}
          waits={answer === null}
        />
        {id !== '' && <Button onClick={() => setId('')}>Show all</Button>}
      </div>
      <Problem text={failure} />
      <Warnings warnings={warnings} />
      <div role="status">
        {undo !== null && (
          <Notice kind="good">
            {undo.text}{' '}
            <Button kind="link" onClick={() => run(undo.run, null)}>
              Undo
            </Button>
          </Notice>
        )}
      </div>
      {isEmpty && <NoSilences id={id} hasOthers={allSilences.length > 0} />}
      <div class={styles.container}>
        {shownSilences.length > 0 && (
          <List>
            {shownSilences.slice(0, shownMax).map((silence) => (
              <SilenceRow
                key={silence.id}
                silence={silence}
                silenced={suppressedAlerts.answer === null ? undefined : (alertCountBySilence.get(silence.id) ?? 0)}
                expire={() => expire(silence)}
              />
            ))}
          </List>
        )}
      </div>
      {shownSilences.length > shownMax && (
        <p class="hint">{shownSilences.length - shownMax} more: filter to see them.</p>
      )}
      {shownSchedules.length > 0 && (
        <ScheduleList schedules={shownSchedules} run={(send) => run(send, null)} reload={reload} />
      )}
      {shownIntervals.length > 0 && <MutingIntervals intervals={shownIntervals} />}
    </>
  )
}

const MissingRight = () => (
  <Notice>
    You cannot set or change silences, because <a href="account">your account</a> lacks the right <code>silence</code>.
    Ask an administrator for it.
  </Notice>
)

/** @param id the selected silence; '' if none is selected. */
function NoSilences({ id, hasOthers }: Readonly<{ id: string; hasOthers: boolean }>) {
  const explanation = (): string => {
    if (id !== '') return `There is no silence ${id}. Expired silences are deleted after some time.`
    if (hasOthers) return 'None matches the filter. Expired silences are shown only on request.'
    return 'A silence stops the notifications of matching alerts for a while, for example during maintenance.'
  }
  return (
    <Empty icon={BellOff} title="No silences">
      {explanation()}
    </Empty>
  )
}

/** Whether the silence is a future window of one of these schedules. The id of such a silence names its schedule. */
function isNextWindow({ id, status }: Silence, schedules: readonly ScheduleResponse[]): boolean {
  const scheduleId = parseOccurrenceId(id)?.scheduleId
  return status.state === 'pending' && schedules.some((schedule) => schedule.id === scheduleId)
}

function templateOf(parameters: URLSearchParams, schedules: readonly ScheduleResponse[]): ScheduleTemplate | undefined {
  const schedule = schedules.find(({ id }) => id === (parameters.get('edit') ?? parameters.get('copy')))
  return schedule && { schedule, isReplaced: parameters.has('edit') }
}

type FormProps = Readonly<{
  silence: Silence | undefined
  template: ScheduleTemplate | undefined
  parameters: URLSearchParams
  /** Closes the dialog. `createdId` is '' if nothing was created. */
  done: (createdId: string) => void
}>

/** An expired silence cannot be edited. With an empty id, the form creates a new silence from its fields. */
const editedOf = (silence: Silence) =>
  silence.status.state === 'expired' ? { id: '', ...recreatedDraft(silence) } : { id: silence.id, ...draftOf(silence) }

function FormDialog({ silence, template, parameters, done }: FormProps) {
  const edited = silence === undefined ? null : editedOf(silence)
  const isWindow = edited !== null && parseOccurrenceId(edited.id) !== null
  const title = (): string => {
    if (template !== undefined) return template.isReplaced ? 'Edit schedule' : 'Copy schedule'
    if (isWindow) return 'Edit one window'
    return edited?.id ? 'Edit silence' : 'New silence'
  }

  return (
    <Dialog title={title()} close={() => done('')}>
      {isWindow && <p class="hint">This changes only this window. To change all, click Edit beside the schedule.</p>}
      {template?.isReplaced && <p class="hint">A new schedule replaces this one. Skipped windows will mute again.</p>}
      <SilenceForm
        edited={edited}
        template={template}
        filter={parameters.get('filter') ?? ''}
        comment={parameters.get('comment') ?? ''}
        done={done}
      />
    </Dialog>
  )
}

/** An expired silence cannot be revived, so the undo creates an equal one. The server moves a past start to now. */
const recreate = (silence: Silence): Promise<unknown> =>
  sendChange('POST', alertmanagerPath('api/v2/silences'), draftOf(silence))
