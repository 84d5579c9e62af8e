// Shows the draft of a dashboard, with buttons on its panels, a sheet for settings beside it, and a bar for saving.
//
// A sheet is a side pane.
//
// A panel is identified by its `path` in the dashboard's JSON. A section is a row with its panels. `draft.base` is the
// saved version on which the edits began, by which the server detects conflicts.
import { Plus, Rows3, Settings, Undo2 } from 'lucide'
import type { ComponentChildren } from 'preact'
import { useEffect, useMemo, useState } from 'preact/hooks'
import type { DraftData } from '../../../../../protocols/http/dashboards/edits.ts'
import { freePlace } from '../../../../../protocols/http/dashboards/grid.ts'
import { splitTenantUid } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { Button } from '../../design/button.tsx'
import { Problem } from '../../design/notice.tsx'
import { goTo } from '../../navigation/address.ts'
import { useLaterIf } from '../../navigation/later.ts'
import { useUnsaved } from '../../navigation/unsaved.ts'
import { Sure } from '../../parts/sure.tsx'
import { arranged, type Section } from '../arrange.ts'
import { EditorSlots, type PanelResult } from '../editor-slots.ts'
import type { ToolsOf } from '../grid.tsx'
import { Dashboard } from '../view.tsx'
import { Draft } from './draft.ts'
import styles from './editing-tools.module.css'
import { dashboardLink, requestDraft, failureKind, messageOf, save, saveAsNew, fetchSource } from './requests.ts'
import { RowTools } from './row-tools.tsx'
import { newPanelTitle, titledRows } from './titles.ts'
import { PanelTools } from './tools.tsx'
import { VariableTools } from './variable-tools.tsx'

/** What the sheet shows: the selected panel, the dashboard, or the row with this number. Null while it is closed. */
type Subject = 'panel' | 'dashboard' | number | null

type Props = Readonly<{ uid: string; parameters: URLSearchParams; close: () => void }>

const noVariables = {}

/** Loads the draft, renders again when it changes, and asks before unsaved edits are left. */
function useDraft(uid: string): Draft {
  const [, setRenderCount] = useState(0)
  const draft = useMemo(() => new Draft(uid, () => setRenderCount((count) => count + 1)), [uid])
  useEffect(() => draft.load(), [draft])
  useUnsaved({
    isUnsaved: () => draft.isChanged,
    staysOpenAt: (parameters) => parameters.get('uid') === uid && parameters.has('edit'),
  })
  return draft
}

export function Editor({ uid, parameters, close }: Props) {
  const draft = useDraft(uid)
  const [sheet, setSheet] = useState<Subject>(null)
  /** The data of the selected panel, from which its sheet lists series and columns. */
  const [result, setResult] = useState<PanelResult | null>(null)
  const { data } = draft
  // Selecting a panel replaces `data`, but keeps its version. The dashboard must not be drawn again then
  const dashboard = useMemo(() => data?.dashboard, [data?.version])
  // The layout as in the file: without variables, and with repeated panels only once
  const sections = useMemo(
    () => arranged(dashboard?.panels ?? [], noVariables, { isEdited: true }).sections,
    [dashboard],
  )

  const PanelSheet = useLaterIf(data !== null, async () => (await import('./panel-sheet.tsx')).PanelSheet)
  const DashboardSheet = useLaterIf(
    sheet === 'dashboard',
    async () => (await import('./dashboard-sheet.tsx')).DashboardSheet,
  )
  const RowSheet = useLaterIf(typeof sheet === 'number', async () => (await import('./row-sheet.tsx')).RowSheet)
  // Shows "Loading …" until the draft has arrived or failed
  if (data === null || dashboard === undefined) return <Problem text={draft.problem} waits />

  const rows = titledRows(sections)
  /** Adds an empty graph, and opens its sheet. Without a section, the panel goes to the end of the dashboard. */
  const addPanel = (section?: Section): void => {
    const into = section && { row: section.index, place: freePlace(section.panels.map(({ place }) => place)) }
    draft.apply({ kind: 'add', title: newPanelTitle, type: 'timeseries', unit: '', exprs: [''], into })
    void draft.settled().then((isAdded) => {
      if (isAdded) setSheet('panel')
    })
  }

  /** Appends a row, and opens its sheet. Rows count from 1, so the new row's number is the count of rows. */
  const addRow = (): void => {
    draft.apply({ kind: 'addRow', title: `Row ${rows.length + 1}` })
    void draft.settled().then((isAdded) => {
      if (!isAdded) return
      const allRows = draft.data!.dashboard.panels.filter(({ kind }) => kind === 'row')
      setSheet(allRows.length)
    })
  }

  const rowToolsOf = (row: number): ComponentChildren => {
    const section = rows.find(({ index }) => index === row)
    return (
      section && (
        <RowTools
          section={section}
          isSelected={sheet === row}
          addPanel={() => addPanel(section)}
          edit={() => setSheet(row)}
        />
      )
    )
  }

  /** The buttons on a panel. After `draft.select`, the server describes that panel in `data.panel`. */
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
        move={(place, row) =>
          draft.apply(row === undefined ? { kind: 'place', path, place } : { kind: 'move', path, row, place })
        }
      />
    )
  }

  const bar = (
    <SaveBar uid={uid} draft={draft} close={close}>
      <Button icon={Plus} label="Add a panel" onClick={() => addPanel()}>
        <span class={styles.word}>Add a panel</span>
      </Button>
      <Button icon={Rows3} label="Add a row" onClick={addRow}>
        <span class={styles.word}>Add a row</span>
      </Button>
      <Button
        icon={Settings}
        label="Settings"
        aria-pressed={sheet === 'dashboard'}
        onClick={() => setSheet(sheet === 'dashboard' ? null : 'dashboard')}
      >
        <span class={styles.word}>Settings</span>
      </Button>
      <Button
        kind="plain"
        icon={Undo2}
        label="Undo"
        isRepeatable
        disabled={!draft.canUndo}
        onClick={() => draft.undo()}
      />
    </SaveBar>
  )

  const selectedPath = sheet === 'panel' ? (data.panel?.path ?? '') : ''
  const sheetProps = { draft, data, close: () => setSheet(null) }
  return (
    <>
      <EditorSlots.Provider value={{ rowToolsOf, selectedPath, report: setResult }}>
        <Dashboard
          dashboard={dashboard}
          parameters={parameters}
          editor={{ bar, toolsOf, variableToolsOf: (all) => <VariableTools draft={draft} variables={all} /> }}
        />
      </EditorSlots.Provider>
      {sheet === 'panel' && PanelSheet !== null && (
        <PanelSheet key={selectedPath} sections={sections} result={result} {...sheetProps} />
      )}
      {sheet === 'dashboard' && DashboardSheet !== null && <DashboardSheet uid={uid} {...sheetProps} />}
      {typeof sheet === 'number' && RowSheet !== null && (
        <RowSheet row={sheet} rows={rows} select={setSheet} {...sheetProps} />
      )}
    </>
  )
}

/** The version that is now on the server. Null if the dashboard was deleted. */
const savedVersion = (uid: string): Promise<string | null> =>
  fetchSource(uid).then(
    async (text) => (await requestDraft(text)).version,
    (thrown: unknown) => (failureKind(thrown) === 'not_found' ? null : Promise.reject(thrown as Error)),
  )

function SaveBar({
  uid,
  draft,
  close,
  children,
}: Pick<Props, 'uid' | 'close'> & Readonly<{ draft: Draft; children: ComponentChildren }>) {
  const [failure, setFailure] = useState<unknown>(null)
  const [isSaving, setSaving] = useState(false)
  const [isCancelling, setCancelling] = useState(false)

  /** Saves with `store`. On success, ends the draft and calls the function that `store` has returned. */
  const saveAndLeave = async (store: (data: DraftData) => Promise<() => void>): Promise<void> => {
    setSaving(true)
    try {
      // Invalid text is only in its field, so saving the draft would drop it
      const invalidField = document.querySelector<HTMLElement>('[data-sheet] textarea[aria-invalid="true"]')
      invalidField?.focus()
      if (invalidField !== null)
        throw new Error('cannot save the dashboard: correct the JSON, or close the settings to discard it')

      // Saves nothing if a pending edit fails. `draft.problem` then shows why
      if (!(await draft.settled())) return
      const leaveEditor = await store(draft.data!)
      draft.discard()
      leaveEditor()
    } catch (thrown) {
      setFailure(thrown)
    } finally {
      setSaving(false)
    }
  }

  const saveMine = (): void =>
    void saveAndLeave(async ({ text }) => {
      await save(uid, text, draft.base)
      return close
    })

  /** Resolves a conflict by overwriting what somebody else has saved meanwhile. */
  const replaceTheirs = (): void =>
    void saveAndLeave(async ({ text }) => {
      await save(uid, text, await savedVersion(uid), { resolves: true })
      return close
    })

  const saveCopy = (): void =>
    void saveAndLeave(async ({ text, dashboard }) => {
      const copyUid = await saveAsNew(splitTenantUid(uid).tenant, text, `${dashboard.title} (copy)`)
      return () => goTo(dashboardLink(copyUid))
    })

  const cancel = (): void => {
    draft.discard()
    close()
  }

  return (
    <>
      <div class={styles.bar} role="group" aria-label="Editing" data-undimmed>
        {children}
        <Button class="push" onClick={() => (draft.isChanged ? setCancelling(true) : cancel())}>
          Cancel
        </Button>
        <Button kind="primary" disabled={isSaving} onClick={saveMine}>
          Save
        </Button>
      </div>
      <Problem text={draft.problem || (failure === null ? '' : messageOf(failure))} />
      {failureKind(failure) === 'conflict' && (
        <div class={styles.bar} role="group" aria-label="Conflict" data-undimmed>
          <Button disabled={isSaving} onClick={saveCopy}>
            Save mine as a copy
          </Button>
          <Button disabled={isSaving} title="Their version stays among the earlier versions" onClick={replaceTheirs}>
            Replace theirs
          </Button>
          <Button onClick={() => setCancelling(true)}>Discard mine</Button>
        </div>
      )}
      {isCancelling && (
        <Sure action="Discard" act={cancel} close={() => setCancelling(false)}>
          Discard the changes that are not saved?
        </Sure>
      )}
    </>
  )
}
