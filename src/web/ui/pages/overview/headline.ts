// The first sentence of the overview. It is good news only if all data that could contradict it is complete and
// current.
import type { StateKind } from '../../design/state.tsx'
import { countText } from '../../text.ts'

export type Health = Readonly<{
  /** `uncertain`: some data has failed to load, is outdated or has gaps. */
  data: 'reliable' | 'loading' | 'uncertain'
  /** The firing alerts, without informational ones. */
  alerts: readonly ('bad' | 'warning' | 'suppressed')[]
  rules: Readonly<{ total: number; failing: number; unevaluated: number }>
  /** `unknown` targets have not been scraped yet. */
  targets: Readonly<{ total: number; down: number; unknown: number }>
  /** Everything that is probed, and what to call it. `missing` ones have no current probe. */
  sites: Readonly<{ noun: string; total: number; down: number; missing: number }>
  /** The number of faults that keep alerts from firing or arriving, such as a job without targets. */
  blindSpots: number
  /** The number of machines whose samples have stopped without a failed scrape. */
  machinesMissing: number
  nodesUnresponsive: number
}>

/** The part of `Health` that can belong to a team. */
export type TeamHealth = Pick<Health, 'alerts' | 'targets' | 'sites' | 'machinesMissing'>

export type Headline = Readonly<{ level: StateKind; text: string }>

export const counted = (count: number, noun: string): string => `${countText(count)} ${noun}${count === 1 ? '' : 's'}`

/** A problem that is not bad is a warning. */
function problemsOf({ alerts, rules, targets, sites, blindSpots, machinesMissing, nodesUnresponsive }: Health) {
  return [
    { count: blindSpots, phrase: counted(blindSpots, 'blind spot'), isBad: true },
    { count: alerts.length, phrase: `${counted(alerts.length, 'alert')} firing`, isBad: alerts.includes('bad') },
    { count: targets.down, phrase: `${counted(targets.down, 'target')} down`, isBad: true },
    { count: sites.down, phrase: `${counted(sites.down, sites.noun)} down`, isBad: true },
    { count: nodesUnresponsive, phrase: `${counted(nodesUnresponsive, 'node')} unresponsive`, isBad: true },
    { count: rules.failing, phrase: `${counted(rules.failing, 'rule')} failing`, isBad: true },
    { count: machinesMissing, phrase: `${counted(machinesMissing, 'machine')} without data`, isBad: false },
    { count: sites.missing, phrase: `${counted(sites.missing, sites.noun)} without data`, isBad: false },
  ].filter(({ count }) => count > 0)
}

/** The headline of one team also names the problems that belong to no team, because they may be its own. */
export function teamHeadlineOf(team: string, health: Health, withoutTeam: TeamHealth): Headline {
  const { level, text } = headlineOf(health)
  const noServerFaults = { rules: { ...health.rules, failing: 0 }, blindSpots: 0, nodesUnresponsive: 0 }
  const problems = problemsOf({ ...health, ...noServerFaults, ...withoutTeam })
  const teamText = `Team ${team}: ${text}`
  if (problems.length === 0) return { level, text: teamText }
  return {
    level: level === 'bad' ? 'bad' : 'warning',
    text: `${teamText}. Without a team: ${problems.map(({ phrase }) => phrase).join(', ')}`,
  }
}

export function headlineOf(health: Health): Headline {
  const { data, rules, targets, sites } = health
  const problems = problemsOf(health)
  if (problems.length > 0) {
    const text = problems.map(({ phrase }) => phrase).join(', ')
    return {
      level: problems.some(({ isBad }) => isBad) ? 'bad' : 'warning',
      text: data === 'uncertain' ? `${text}. Some data is missing or outdated` : text,
    }
  }

  if (data === 'loading') return { level: 'off', text: 'Checking …' }
  if (data === 'uncertain') return { level: 'warning', text: 'The state is unknown: some data is missing or outdated' }
  if (targets.unknown > 0) return { level: 'off', text: `${counted(targets.unknown, 'target')} not scraped yet` }
  if (rules.unevaluated > 0) return { level: 'off', text: `${counted(rules.unevaluated, 'rule')} not evaluated yet` }

  // `targets`, `sites`, or `targets and sites`
  const monitored = [...(targets.total > 0 ? ['targets'] : []), ...(sites.total > 0 ? [`${sites.noun}s`] : [])].join(
    ' and ',
  )
  if (monitored === '')
    return { level: 'off', text: rules.total > 0 ? 'No targets, and no alerts firing' : 'No targets or alerts yet' }
  return { level: 'good', text: rules.total > 0 ? `No alerts firing, all ${monitored} up` : `All ${monitored} up` }
}
