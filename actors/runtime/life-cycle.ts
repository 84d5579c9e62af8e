// Steps a state machine that has no timers and no actions, and only says which state follows which. Unlike an actor it
// has no mailbox: the caller sees the new state as soon as `send` returns, and itself does that state's work.
import {
  initialTransition,
  transition,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  type EventFromLogic,
  type StateValueFrom,
} from 'xstate'

export class LifeCycle<M extends AnyStateMachine> {
  readonly #machine: AnyStateMachine
  #snapshot: AnyMachineSnapshot

  constructor(machine: M) {
    this.#machine = machine
    // XState returns a pair of the new state and the actions to run, of which there are none
    const [snapshot] = initialTransition(this.#machine)
    this.#snapshot = snapshot
  }

  get state(): StateValueFrom<M> {
    return this.#snapshot.value as StateValueFrom<M>
  }

  hasTag(tag: string): boolean {
    return this.#snapshot.hasTag(tag)
  }

  /** Returns whether the state has changed. An event that the state does not expect is ignored. */
  send(event: EventFromLogic<M>): boolean {
    const previousState = this.state
    const [snapshot] = transition(this.#machine, this.#snapshot, event)
    this.#snapshot = snapshot
    return this.state !== previousState
  }
}
