// The settings of one panel. The dashboard beside them shows each change.
//
// `source` describes the selected panel as the dashboard's file has it, and `panel` as it is drawn.
import { Copy, Trash2 } from 'lucide'
import { useEffect } from 'preact/hooks'
import { availabilityOption } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { Button } from '../../design/button.tsx'
import { Notice } from '../../design/notice.tsx'
import type { Section } from '../arrange.ts'
import type { PanelResult } from '../editor-slots.ts'
import { editsForType } from './builder/defaults.ts'
import { useMetrics } from './builder/metric-list.tsx'
import { JsonField, TextArea, TextField, usePending } from './fields.tsx'
import { KindChoice, kinds } from './kind-choice.tsx'
import { Colors } from './settings/colors.tsx'
import { Columns } from './settings/columns.tsx'
import { GraphStyle, Legend } from './settings/graph.tsx'
import { Mappings } from './settings/mappings.tsx'
import { Position } from './settings/position.tsx'
import type { SettingsProps } from './settings/props.ts'
import { Queries } from './settings/queries.tsx'
import { Repeat } from './settings/repeat.tsx'
import { RightAxis } from './settings/right-axis.tsx'
import { Thresholds } from './settings/thresholds.tsx'
import { Values } from './settings/values.tsx'
import { Actions, Group, Sheet, type SheetProps } from './sheet.tsx'

/**
 * For each kind of panel, the settings that it shows. `columns` is a bar chart, and `none` a panel that cannot be
 * drawn.
 */
const settingsByKind = {
  graph: [Values, GraphStyle, RightAxis, Legend, Colors, Thresholds],
  stat: [Values, Colors, Thresholds, Mappings],
  gauge: [Values, Colors, Thresholds, Mappings],
  bars: [Values, Colors, Thresholds, Mappings],
  table: [Columns, Values, Colors, Thresholds, Mappings],
  pie: [Values, Colors, Mappings],
  heat: [Values, Legend],
  timeline: [Values, Colors, Thresholds, Mappings],
  columns: [Values, Legend],
  histogram: [Values],
  text: [],
  alerts: [],
  dashboards: [],
  availability: [],
  row: [],
  none: [],
}

const textModeNames: Readonly<Record<string, string>> = { html: 'HTML', code: 'Code' }

/** `sections` are the dashboard's rows with their panels. `result` is the panel's data; null until it has loaded. */
type Props = SheetProps & Readonly<{ sections: readonly Section[]; result: PanelResult | null }>

export function PanelSheet({ draft, data: { panel: source }, sections, result, close }: Props) {
  const placed = sections.flatMap(({ panels }) => panels).find(({ panel }) => panel.path === source?.path)
  // The panel has been deleted, for example by an undo
  const isGone = source === null || placed === undefined
  useEffect(() => {
    if (isGone) close()
  }, [isGone])
  if (isGone) return null

  const { path, json } = source
  const { isBusy } = draft
  const props: SettingsProps = {
    draft,
    source,
    panel: placed.panel,
    result,
    isBusy,
    apply: (change) => draft.apply({ kind: 'panel', path, ...change }),
    type: (change) => draft.type({ kind: 'panel', path, ...change }),
  }

  const tabs = {
    Panel: (
      <>
        <PanelSettings {...props} />
        <Repeat {...props} />
        <Position {...props} place={placed.place} sections={sections} />
        <Actions>
          <Button icon={Copy} onClick={() => draft.apply({ kind: 'duplicate', path })}>
            Duplicate
          </Button>
          <Button kind="danger" icon={Trash2} onClick={() => draft.apply({ kind: 'remove', path })}>
            Delete the panel
          </Button>
        </Actions>
      </>
    ),
    JSON: (
      <JsonField
        label="JSON of the panel"
        value={json}
        hasFailed={draft.problem !== ''}
        isBusy={isBusy}
        set={(text) => draft.type({ kind: 'json', path, json: text })}
      />
    ),
  }
  return <Sheet label="Settings of the panel" tabs={tabs} close={close} />
}

function PanelSettings(props: SettingsProps) {
  const { draft, source, panel, isBusy, type: applyAfterPause } = props
  const metrics = useMetrics()
  // Shows the chosen kind until the server has applied it. `derive` computes the edits after all pending ones, because
  // a new kind may also change the first query
  const [kind, setKind] = usePending({
    value: source.type,
    isBusy,
    set: (wanted) => draft.derive((data) => editsForType(data, wanted, metrics ?? new Map())),
  })
  const kindName = kinds.find(({ type }) => type === source.type)?.name ?? source.type
  // The styles of an old table are matched in another way than overrides, so a conversion could change its columns in
  // Grafana
  const isOldTable = source.oldType.startsWith('table')

  return (
    <>
      <TextField label="Title" value={panel.title} isBusy={isBusy} set={(title) => applyAfterPause({ title })} />
      <TextField
        label="Description"
        value={panel.description}
        isBusy={isBusy}
        set={(description) => applyAfterPause({ description })}
      />
      {source.oldType !== '' && (
        <Notice kind="info">
          This panel has the old format of <code>{source.oldType}</code>.{' '}
          {isOldTable
            ? 'Its columns and styles can only be edited in the tab JSON.'
            : `Changing how it is drawn converts it to ${kindName}, as Grafana does.`}
        </Notice>
      )}
      <Group title="Visualization" summary={kindName} isOpenAtFirst>
        <KindChoice type={kind} set={setKind} />
      </Group>
      {panel.kind === 'availability' && (
        <Notice kind="info">
          This panel shows the report of availability, and only Grafana runs its query. To use the query here too,
          remove <code>{availabilityOption}</code> in the tab JSON.
        </Notice>
      )}
      {panel.kind === 'text' ? (
        <Group title="Text" summary={textModeNames[panel.options.mode ?? ''] ?? 'Markdown'} isOpenAtFirst>
          <TextArea
            label="Content"
            value={panel.options.content ?? ''}
            isBusy={isBusy}
            set={(content) => applyAfterPause({ content })}
          />
        </Group>
      ) : (
        <Queries {...props} metrics={metrics} />
      )}
      {!isOldTable &&
        settingsByKind[panel.kind].map((Settings, i) => <Settings key={`${panel.kind} ${i}`} {...props} />)}
    </>
  )
}
