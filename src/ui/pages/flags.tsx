// /flags: the flags of this server.
import { useParameter } from '../navigation/address.ts'
import { useApi } from '../server/load.ts'
import { Filter } from '../design/choices.tsx'
import { matches } from '../text.ts'
import { Facts } from '../design/table.tsx'

export default function FlagsPage() {
  const { answer } = useApi<Readonly<Record<string, string>>>('api/v1/status/flags')
  const [search, setSearch] = useParameter('search')
  const defaults = useApi<Readonly<Record<string, string>>>('api/promhive/flag_defaults').answer?.data
  const rows = Object.entries(answer?.data ?? {}).filter((pair) => matches(search, pair.join(' ')))
  const isChosen = ([name, value]: readonly [string, string]): boolean => defaults !== undefined && defaults[name] !== value
  const chosen = rows.filter(isChosen)
  return (
    <>
      <div class="bar">
        <h1>Flags</h1>
        <Filter value={search} set={setSearch} what="flags" />
      </div>
      {answer !== null && rows.length === 0 && <p class="empty">No flag has all these words.</p>}
      {chosen.length > 0 && <h2>Chosen for this server</h2>}
      <Facts rows={chosen.map(([name, value]) => [`--${name}`, value])} />
      {chosen.length > 0 && chosen.length < rows.length && <h2>As they come</h2>}
      <Facts rows={rows.filter((pair) => !isChosen(pair)).map(([name, value]) => [`--${name}`, value])} />
    </>
  )
}
