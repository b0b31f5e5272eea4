// The data that Go hands to the scripts. The Go types of the same names document the fields.

// From package session.

interface EngineRequest {
  op: 'open' | 'command' | 'message' | 'timer' | 'follow' | 'seek' | 'save';
  script?: string;
  run?: string;
  goal?: string;
  line?: string;
  verb?: string;
  id?: number;
  position?: number;
  bug?: string;
}

interface EngineResponse { error?: string; view?: View; script?: Script; skipped?: number; scenario?: string }

interface View {
  run: string;
  base: number;
  start: number;
  position: number;
  end: number;
  followed: number;
  nodes: ClusterNode[];
  messages: Message[];
  cuts: [string, string][];
  slots: Slot[];
  calls: Call[];
  nextRequest: string;
  commands: number;
  steps: Step[];
  spec: Check;
  safety: Check;
  history: Check;
  findings: Finding[];
}

/** Node in Go. */
interface ClusterNode {
  name: string;
  role: 'down' | 'joining' | 'learner' | 'follower' | 'candidate' | 'leader';
  ballot: string;
  promised: string;
  promises: number;
  majority: number;
  follows: string;
  state: string;
  executed: number;
  canLead: boolean;
  canRead: boolean;
  timers: Timer[];
}

interface Timer { id: number; label: string; millis: number }
interface Message { id: number; from: string; to: string; type: string; slot: number; contents: string }
interface Slot { number: number; votes: Vote[]; chosen: string[] }
interface Vote { value: string; ballot: string; chosen: boolean; executed: boolean }
interface Step { position: number; text: string; node: string; handlers: string[]; idle: boolean; wrong: boolean }
interface Check { state: 'passed' | 'failed' | 'unknown'; text: string; position: number }
interface Finding { rule: string; demands: string; text: string; loss: string; position: number }

interface Call {
  client: string;
  node: string;
  input: string;
  output: string;
  began: number;
  ended: number;
  retry: string;
  unexplained: boolean;
}

interface Script { intro: string; setup: number; parts: Part[]; outro: string; skipped: number }
interface Part { prose: string; actions: Action[] }
interface Action { label: string; end: number; messages: number[]; node: string }

// From the program that writes the page.

interface Content {
  lessons: Lesson[];
  challenges: Challenge[];
  bugs?: Bug[];
  handlers: Record<string, Handler | undefined>;
  worker: string;
  bugSwitch: string;
}

interface Lesson { id: string; title: string; shows?: string[]; challenge: string; scenario: string }
interface Challenge { id: string; title: string; level: string; goal: string; scenario: string }
interface Bug { id: string; title: string; source: string; hunks: Hunk[] }
interface Hunk { file: string; old: string[]; new: string[] | null }
interface Handler { go: Excerpt; tla: Excerpt | null }
interface Excerpt { name: string; file: string; line: number; text: string }

// Of the scripts themselves.

/** What a link names. Without a lesson and a challenge, it is the sandbox. */
interface Place {
  lesson?: Lesson;
  challenge?: Challenge;
  /** The bug that is on. A challenge without its bug shows the reader's moves on the correct code. */
  bug?: Bug;
  run?: string;
}

interface Point { x: number; y: number }

/** A rectangle around a point. */
interface Box extends Point { width: number; height: number }

// In the worker, from Go's wasm_exec.js and from the module.

declare class Go {
  env: Record<string, string>;
  importObject: WebAssembly.Imports;
  run(instance: WebAssembly.Instance): Promise<void>;
}
declare function handleRequest(request: string): string;
