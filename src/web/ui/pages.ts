// All pages by their addresses, each with a function that loads it.
import type { ComponentType } from 'preact'
import { pagesOfAlertmanager, pagesOfPrometheus, pagesOfTrial } from '../../../protocols/http/pages.ts'
import { isTrial, serves } from './navigation/address.ts'

/** A trial, which is a temporary run beside a Prometheus, adds its own pages. */
export const pages =
  serves === 'alertmanager' ? pagesOfAlertmanager : { ...(isTrial && pagesOfTrial), ...pagesOfPrometheus }

declare global {
  interface ImportMeta {
    /** The build replaces this call by a function for each matching file, which loads that file. */
    glob<Module>(pattern: string): Readonly<Record<string, () => Promise<Module>>>
  }
}

const loaders = import.meta.glob<Readonly<{ default: ComponentType }>>('./pages/*.tsx')

export async function loadPage(name: string): Promise<ComponentType> {
  const load = loaders[`./pages/${pages[name]!.file ?? name}.tsx`]!
  return (await load()).default
}
