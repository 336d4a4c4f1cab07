/** The steps of most commands: check the arguments, connect, send the requests, print the response. */
import type { Client } from '@etcd-ts/client'
import type { Command, Invocation } from '../cli/command.ts'
import { display, type Views } from '../output/display.ts'
import { badArguments } from '../process/exit.ts'
import { openSession, type Session } from './session.ts'

export interface Connected extends Invocation {
  readonly session: Session
  readonly client: Client
}

type Parse<Input> = (invocation: Invocation) => Input

interface ClientCommand<Input> extends Omit<Command, 'run'> {
  /** Runs first, so that invalid arguments are reported before any prompt or connection. @throws ExitError */
  readonly parse: Parse<Input | Promise<Input>>
  /** @returns the response to print in the format of `--write-out`, or nothing if it has printed its own output */
  readonly call: (connected: Connected, input: Input) => Promise<Views | void>
}

export function clientCommand<Input>({ parse, call, ...command }: ClientCommand<Input>): Command {
  return {
    ...command,
    async run(invocation) {
      const input = await parse(invocation)
      const session = await openSession(invocation)
      const views = await call({ ...invocation, session, client: await session.connect() }, input)
      if (views) display(invocation.io, session.format, views)
    },
  }
}

/** A `parse` that fails with `message` if there is an argument. */
export function noArguments(message: string): Parse<void> {
  return ({ args }) => {
    if (args.length > 0) throw badArguments(message)
  }
}

/** A `parse` that fails with `message` unless there is exactly one argument. */
export function oneArgument(message: string): Parse<string> {
  return ({ args }) => onlyArgument(args, message)
}

/** @throws ExitError with `message` unless there is exactly one argument */
export function onlyArgument([first, ...others]: readonly string[], message: string): string {
  if (first === undefined || others.length > 0) throw badArguments(message)
  return first
}
