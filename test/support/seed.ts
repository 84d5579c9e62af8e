// Property tests draw the same cases in every run, so that a failure is the change's and not the day's.
// SEED=… draws others, and FUZZ=… new ones each time.
import fc from 'fast-check'

fc.configureGlobal({ seed: Number(process.env['SEED'] ?? (process.env['FUZZ'] === undefined ? 20_261_123 : Date.now() % 2 ** 31)) })
