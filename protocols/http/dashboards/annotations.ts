// Annotations mark a moment or a period on graphs, usually a deployment. The paths and fields are those of Grafana's
// /api/annotations, so that the steps of a CI system work unchanged.

export const annotationsPath = '/api/annotations'

/** Times are in milliseconds since 1970. */
export type Annotation = Readonly<{
  id: number
  time: number
  /** Equals `time` for a moment. */
  timeEnd: number
  text: string
  tags: readonly string[]
  /** The only dashboard that shows it; '' for all graphs. */
  dashboardUID: string
  /** The only panel of that dashboard that shows it; 0 for all. */
  panelId: number
  /** The user or token that has added it; '' on a server without logins. */
  login: string
  created: number
  updated: number
}>

export type AddedAnnotation = Readonly<{ id: number; message: string }>
export type AnnotationMessage = Readonly<{ message: string }>
