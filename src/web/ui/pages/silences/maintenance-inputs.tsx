// The part of the silence form that marks a silence as maintenance, and gives it a text for the status page.
import {
  isMaintenance,
  maintenanceAnnotations,
  maintenanceLimits,
  publicTextOf,
  withMaintenanceMark,
} from '../../../../../protocols/http/availability/maintenance.ts'
import type { LabelSet } from '../../text.ts'

export type MaintenanceFields = Readonly<{ isMarked: boolean; publicText: string }>

/**
 * The fields before the user changes them.
 * @param id of the silence that is being changed; '' for a new one.
 */
export function maintenanceFieldsOf(id: string, annotations: LabelSet, isSchedule: boolean): MaintenanceFields {
  const isMarkedByDefault = isSchedule && !(maintenanceAnnotations.isMaintenance in annotations)
  return {
    isMarked: isMarkedByDefault || isMaintenance({ id, comment: '', annotations }),
    publicText: publicTextOf({ annotations }) ?? '',
  }
}

export const withMaintenanceFields = (annotations: LabelSet, { isMarked, publicText }: MaintenanceFields): LabelSet =>
  withMaintenanceMark(annotations, isMarked, publicText)

export function MaintenanceInputs({
  fields,
  set,
}: Readonly<{ fields: MaintenanceFields; set: (fields: MaintenanceFields) => void }>) {
  const { isMarked, publicText } = fields
  return (
    <>
      <label>
        <input type="checkbox" checked={isMarked} onChange={() => set({ ...fields, isMarked: !isMarked })} />
        Maintenance: downtime does not lower the availability
      </label>
      {isMarked && (
        <label>
          Public text
          <input
            value={publicText}
            maxLength={maintenanceLimits.publicTextLengthMax}
            placeholder="Optional: announces it on the status page"
            onInput={(event) => set({ ...fields, publicText: event.currentTarget.value })}
          />
        </label>
      )}
    </>
  )
}

/** For a row of a list, after its author; '' unless the silence or schedule is maintenance. */
export function maintenanceNote(silence: Parameters<typeof isMaintenance>[0]): string {
  if (!isMaintenance(silence)) return ''
  return publicTextOf(silence) === null ? ' · maintenance' : ' · public maintenance'
}
