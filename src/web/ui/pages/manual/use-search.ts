// Loads the manual's text and the search library at the first search, and keeps the index until the tab is closed.
import type { ManualSection } from '../../../../../protocols/http/manual.ts'
import { callApi } from '../../server/api.ts'
import { useLoadState, type Loaded } from '../../server/load.ts'
import type { Search } from './search-index.ts'

let cachedSearch: Search | null = null

async function loadSearch(signal: AbortSignal): Promise<Search> {
  const [{ createSearch }, sections] = await Promise.all([
    import('./search-index.ts'),
    callApi<readonly ManualSection[]>('manual/search.json', {}, signal),
  ])
  return createSearch(sections.data)
}

async function loadSearchOnce(signal: AbortSignal): Promise<Search> {
  cachedSearch ??= await loadSearch(signal)
  return cachedSearch
}

export const useManualSearch = ({ isWanted }: Readonly<{ isWanted: boolean }>): Loaded<Search> =>
  useLoadState(isWanted ? 'manual' : null, loadSearchOnce)
