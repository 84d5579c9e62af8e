/** Reports changes of files, so that a refresh does not have to wait. A change may be reported twice or not at all. */
export interface Watcher {
  /**
   * Calls `changed` after a file in the directory was created, changed or removed. If the directory cannot be watched,
   * or not any more, calls `failed`, at once or later, and ends the watch. `isShortage` means that a resource is
   * short, such as file descriptors, so that a later attempt may succeed.
   */
  watch(directory: string, changed: () => void, failed: (why: string, isShortage: boolean) => void): Watch
}
export interface Watch {
  close(): void
}
