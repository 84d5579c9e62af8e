// Preloaded into a server. At SIGUSR2, prints the most CPU time that its main thread has used between two runs of a
// timer, and starts again.
const { isMainThread } = require('node:worker_threads')

function cpuMs() {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1000
}

if (isMainThread) {
  let lastMs = cpuMs()
  let longestMs = 0
  // A shorter interval would add noticeably to the CPU time. Several slices fit into it, so the result is an upper
  // bound
  setInterval(() => {
    const nowMs = cpuMs()
    longestMs = Math.max(longestMs, nowMs - lastMs)
    lastMs = nowMs
  }, 20).unref()
  process.on('SIGUSR2', () => {
    console.error(`longest hold: ${Math.round(longestMs)} ms`)
    longestMs = 0
  })
}
