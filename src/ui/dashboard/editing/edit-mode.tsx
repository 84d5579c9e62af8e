// Shows the draft of a dashboard, with buttons on its panels, a sheet for settings beside it, and a bar for saving.
import type { ComponentChildren } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { DraftData } from '../../../../protocols/http/dashboard-edits.ts'
import { goTo } from '../../navigation/address.ts'
import { download } from '../../browser/download.ts'
import { Button } from '../../design/button.tsx'
import { Problem } from '../../design/notice.tsx'
import { Sure } from '../../parts/sure.tsx'
import { arranged } from '../arrange.ts'
import type { ToolsOf } from '../grid.tsx'
import { Dashboard } from '../view.tsx'
import { DashboardSettings, Versions } from './dashboard-sheet.tsx'
import { Draft } from './draft.ts'
import { JsonField } from './fields.tsx'
import { PanelJson, PanelSettings } from './panel-sheet.tsx'
import { dashboardLink, drafted, failureKind, messageOf, remove, save, saveAsNew, sourceOf } from './requests.ts'
import { PanelTools } from './tools.tsx'
import { splitTenantUid } from '../../../../protocols/http/dashboards.ts'

type Props = Readonly<{ uid: string; parameters: URLSearchParams; close: () => void }>

function useDraft(uid: string): Draft {
  const [, setChanges] = useState(0)
  const draft = useMemo(() => new Draft(uid, () => setChanges((count) => count + 1)), [uid])
  useEffect(() => {
    draft.load()
    const own = new AbortController()
    addEventListener('beforeunload', (event) => draft.isChanged && event.preventDefault(), own)
    return () => own.abort()
  }, [draft])
  return draft
}

export function Editor({ uid, parameters, close }: Props) {
  const draft = useDraft(uid)
  const [sheet, setSheet] = useState<'panel' | 'dashboard' | null>(null)
  const { data } = draft
  // Selecting a panel must not draw the dashboard again
  const dashboard = useMemo(() => data?.dashboard, [data?.version])
  if (data === null || dashboard === undefined) return <Problem text={draft.problem} waits />
  const addPanel = (): void => {
    draft.apply({ kind: 'add', title: 'New panel', type: 'timeseries', unit: '', exprs: [''] })
    void draft.settled().then(() => setSheet('panel'))
  }
  const toolsOf: ToolsOf = (placed, section) => {
    const { path } = placed.panel
    const edit = (): void => {
      draft.select(path)
      void draft.settled().then(() => setSheet('panel'))
    }
    const isSelected = sheet === 'panel' && data.panel?.path === path
    return (
      <PanelTools
        placed={placed}
        section={section}
        isSelected={isSelected}
        edit={edit}
        move={(place, row) => draft.apply(row === undefined ? { kind: 'place', path, place } : { kind: 'move', path, row, place })}
      />
    )
  }
  const bar = (
    <SaveBar uid={uid} draft={draft} close={close}>
      <Button onClick={addPanel}>Add a panel</Button>
      <Button aria-pressed={sheet === 'dashboard'} onClick={() => setSheet(sheet === 'dashboard' ? null : 'dashboard')}>
        Settings
      </Button>
      <Button disabled={!draft.canUndo} onClick={() => draft.undo()}>
        Undo
      </Button>
    </SaveBar>
  )
  return (
    <>
      <Dashboard dashboard={dashboard} parameters={parameters} editor={{ bar, toolsOf }} />
      {sheet === 'panel' && <PanelSheet key={data.panel?.path} draft={draft} data={data} close={() => setSheet(null)} />}
      {sheet === 'dashboard' && <DashboardSheet uid={uid} draft={draft} data={data} close={() => setSheet(null)} />}
    </>
  )
}

function SaveBar({ uid, draft, close, children }: Pick<Props, 'uid' | 'close'> & Readonly<{ draft: Draft; children: ComponentChildren }>) {
  const [failure, setFailure] = useState<unknown>(null)
  const [isSaving, setSaving] = useState(false)
  const [isCancelling, setCancelling] = useState(false)
  /** Ends the draft if `store` succeeds. */
  const finish = async (store: (data: DraftData) => Promise<() => void>): Promise<void> => {
    setSaving(true)
    try {
      // Invalid text is only in its field, so saving the draft would drop it
      const invalid = document.querySelector<HTMLElement>('.sheet .json[aria-invalid="true"]')
      invalid?.focus()
      if (invalid !== null) throw new Error('cannot save the dashboard: correct the JSON, or close the settings to discard it')
      if (!(await draft.settled())) return
      const next = await store(draft.data!)
      draft.discard()
      next()
    } catch (thrown) {
      setFailure(thrown)
    } finally {
      setSaving(false)
    }
  }
  const saveMine = (): void => void finish(async ({ text }) => (await save(uid, text, draft.base), close))
  const replaceTheirs = (): void => void finish(async ({ text }) => (await save(uid, text, await newest(), true), close))
  /** Null if the dashboard was deleted. */
  const newest = (): Promise<string | null> =>
    sourceOf(uid).then(
      async (text) => (await drafted(text)).version,
      (thrown: unknown) => (failureKind(thrown) === 'not_found' ? null : Promise.reject(thrown as Error)),
    )
  const saveCopy = (): void =>
    void finish(async ({ text, dashboard }) => {
      const copy = await saveAsNew(splitTenantUid(uid).tenant, text, `${dashboard.title} (copy)`)
      return () => goTo(dashboardLink(copy))
    })
  const cancel = (): void => (draft.discard(), close())
  return (
    <>
      <div class="bar edit-bar">
        {children}
        <span class="links push">
          <Button onClick={() => (draft.isChanged ? setCancelling(true) : cancel())}>Cancel</Button>
          <Button kind="primary" disabled={isSaving} onClick={saveMine}>
            Save
          </Button>
        </span>
      </div>
      <Problem text={draft.problem || (failure === null ? '' : messageOf(failure))} />
      {failureKind(failure) === 'conflict' && (
        <p class="bar edit-bar" role="group" aria-label="Conflict">
          <Button disabled={isSaving} onClick={saveCopy}>
            Save mine as a copy
          </Button>
          <Button disabled={isSaving} title="Their version stays among the earlier versions" onClick={replaceTheirs}>
            Replace theirs
          </Button>
          <Button onClick={() => setCancelling(true)}>Discard mine</Button>
        </p>
      )}
      {isCancelling && (
        <Sure action="Discard" act={cancel} close={() => setCancelling(false)}>
          Discard the changes that are not saved?
        </Sure>
      )}
    </>
  )
}

type SheetProps = Readonly<{ draft: Draft; data: DraftData; close: () => void }>

function PanelSheet({ draft, data: { dashboard, panel: source }, close }: SheetProps) {
  const { sections } = arranged(dashboard.panels, {})
  const placed = sections.flatMap(({ panels }) => panels).find(({ panel }) => panel.path === source?.path)
  const isGone = source === null || placed === undefined
  useEffect(() => void (isGone && close()), [isGone])
  if (isGone) return null
  const tabs = {
    Panel: <PanelSettings draft={draft} source={source} panel={placed.panel} place={placed.place} sections={sections} />,
    JSON: <PanelJson draft={draft} source={source} />,
  }
  return <Sheet label="Settings of the panel" tabs={tabs} close={close} />
}

function DashboardSheet({ uid, draft, data: { dashboard, text }, close }: SheetProps & Readonly<{ uid: string }>) {
  const [isDeleting, setDeleting] = useState(false)
  const [problem, setProblem] = useState('')
  const act = (): void =>
    void remove(uid, draft.base).then(
      () => (draft.discard(), goTo('dashboards')),
      (thrown: unknown) => setProblem(messageOf(thrown)),
    )
  const tabs = {
    Dashboard: (
      <>
        <DashboardSettings draft={draft} dashboard={dashboard} />
        <p class="bar">
          <Button onClick={() => download(text, 'application/json', `${uid}.json`)}>Download</Button>
          <Button onClick={() => setDeleting(true)}>Delete the dashboard</Button>
        </p>
        <Problem text={problem} />
        {isDeleting && (
          <Sure action="Delete" act={act} close={() => setDeleting(false)}>
            Delete the dashboard {dashboard.title} for everybody?
          </Sure>
        )}
      </>
    ),
    Versions: <Versions draft={draft} uid={uid} />,
    // Browsers remove the carriage returns from the text of a field
    JSON: (
      <JsonField
        label="JSON of the dashboard"
        value={text}
        hasFailed={draft.problem !== ''}
        isBusy={draft.isBusy}
        set={(json) => draft.replace(text.includes('\r\n') ? json.replace(/\r?\n/g, '\r\n') : json)}
      />
    ),
  }
  return <Sheet label="Settings of the dashboard" tabs={tabs} close={close} />
}

/** Takes the focus when it opens, and gives it back when it closes. */
function Sheet({ label, tabs, close }: Readonly<{ label: string; tabs: Readonly<Record<string, ComponentChildren>>; close: () => void }>) {
  const names = Object.keys(tabs)
  const [tab, setTab] = useState(names[0]!)
  const element = useRef<HTMLElement>(null)
  useEffect(() => {
    const before = document.activeElement
    if (before !== null && element.current?.contains(before) === true) return
    element.current?.focus()
    return () => void (before instanceof HTMLElement && before.focus({ preventScroll: true }))
  }, [])
  return (
    <section ref={element} class="sheet form" aria-label={label} tabIndex={-1}>
      <div class="bar">
        <span class="tabs">
          {names.map((name) => (
            <Button key={name} aria-pressed={name === tab} onClick={() => setTab(name)}>
              {name}
            </Button>
          ))}
        </span>
        <Button class="push" aria-label="Close the settings" onClick={close}>
          ×
        </Button>
      </div>
      <div key={tab}>{tabs[tab]}</div>
    </section>
  )
}
