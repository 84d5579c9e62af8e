/** An alert has this annotation while it keeps firing only because its target is paused. */
export const pausedTargetAnnotation = 'target_paused'
