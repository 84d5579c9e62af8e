// /flags: the flags of this server. Those that differ from their defaults come first.
import { SearchX } from 'lucide'
import { Filter } from '../design/choices.tsx'
import { Empty } from '../design/empty.tsx'
import { MetricName } from '../design/labels.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { Table } from '../design/table.tsx'
import { useParameter } from '../navigation/address.ts'
import { afterRestartMs } from '../server/flags.ts'
import { useApi } from '../server/load.ts'
import { matches } from '../text.ts'
import styles from './status/flags.module.css'

type Values = Readonly<Record<string, string>>
type Flag = readonly [name: string, value: string]

export default function FlagsPage() {
  const { answer } = useApi<Values>('api/v1/status/flags', { everyMs: afterRestartMs })
  const [search, setSearch] = useParameter('search')
  const defaults = useApi<Values>('api/promhive/flag_defaults', { everyMs: afterRestartMs }).answer?.data
  const rows = Object.entries(answer?.data ?? {}).filter(([name, value]) => matches(search, `--${name} ${value}`))
  const isChanged = ([name, value]: Flag): boolean => defaults !== undefined && defaults[name] !== value
  return (
    <>
      <PageHeader title="Flags" />
      <div class="bar">
        <Filter value={search} set={setSearch} what="flags" placeholder="Filter by name or value" isWide />
      </div>
      {answer !== null && rows.length === 0 && <Empty icon={SearchX} title="No flag matches the filter." />}
      <FlagTable title="Changed from the default" rows={rows.filter(isChanged)} defaults={defaults} />
      <FlagTable
        title={defaults === undefined ? 'All flags' : 'Defaults'}
        rows={rows.filter((flag) => !isChanged(flag))}
      />
    </>
  )
}

const FlagTable = ({
  title,
  rows,
  defaults,
}: Readonly<{ title: string; rows: readonly Flag[]; defaults?: Values | undefined }>) =>
  rows.length > 0 && (
    <section>
      <h2>
        {title} <span class="quiet">{rows.length}</span>
      </h2>
      <Table class={styles.flags} columns={defaults === undefined ? ['Flag', 'Value'] : ['Flag', 'Value', 'Default']}>
        {rows.map(([name, value]) => (
          <tr key={name}>
            <td>
              <code>
                --
                <MetricName name={name} />
              </code>
            </td>
            <td>
              <Value text={value} />
            </td>
            {defaults !== undefined && (
              <td class="quiet">
                <Value text={defaults[name] ?? ''} />
              </td>
            )}
          </tr>
        ))}
      </Table>
    </section>
  )

const Value = ({ text }: { text: string }) => (text === '' ? <span class="quiet">–</span> : <code>{text}</code>)
