// Preloaded into a server: shifts the wall clock of each thread by the milliseconds in the file CLOCK_SHIFT_FILE, which
// a test may change.
const { readFileSync } = require('node:fs')

const realNow = Date.now
const read = () => Number(readFileSync(process.env.CLOCK_SHIFT_FILE, 'utf8'))
let shiftMs = read()
setInterval(() => (shiftMs = read()), 50).unref()
Date.now = () => realNow() + shiftMs
