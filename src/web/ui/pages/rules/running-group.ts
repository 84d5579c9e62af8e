// Loads a saved group as the server runs it now.
import type { RulesData } from '../../../../../protocols/http/prometheus-responses.ts'
import { useApi } from '../../server/load.ts'
import type { GroupAddress } from './requests.ts'

/** `group` is undefined while it loads, and if the server does not run it. With the name '', nothing is loaded. */
export function useRunningGroup({ tenant, namespace, name }: GroupAddress) {
  const { answer, again } = useApi<RulesData>('api/v1/rules', {
    parameters: { 'rule_group[]': name, exclude_alerts: 'true' },
    everyMs: 15_000,
    isEnabled: name !== '',
  })
  const group = answer?.data.groups.find(({ saved }) => saved?.tenant === tenant && saved.namespace === namespace)
  return { group, isLoading: name !== '' && answer === null, again }
}
