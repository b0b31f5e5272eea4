// The data that Go hands to the scripts. The Go types of the same names document the fields.

// From package session.

interface EngineRequest {
  op: 'open' | 'command' | 'message' | 'timer' | 'follow' | 'seek' | 'redo' | 'save' | 'own' | 'outline' | 'compare';
  script?: string;
  run?: string;
  goal?: string;
  line?: string;
  verb?: string;
  id?: number;
  position?: number;
  bug?: string;
  own?: boolean;
  effects?: unknown[];
}

interface EngineResponse {
  error?: string;
  view?: View;
  script?: Script;
  skipped?: number;
  scenario?: string;
  more?: boolean;
  effects?: unknown[];
  comparison?: Comparison;
}

interface Comparison { survives: boolean; position: number; with: string; without: string }

/** The moves that have won a challenge, the rule that they break, and what the correct code makes of them. */
interface Win { run: string; position: number; goal: Finding; comparison: Comparison }

interface View {
  run: string;
  start: number;
  position: number;
  end: number;
  previous: number;
  whole: string;
  own: boolean;
  guide: Guide;
  machine: string;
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
  role: 'down' | 'joining' | 'learner' | 'follower' | 'candidate' | 'leader' | 'deposed';
  ballot: string;
  promised: string;
  promises: number;
  majority: number;
  follows: string;
  state: string;
  canLead: boolean;
  canRead: boolean;
  timers: Timer[];
}

interface Timer { id: number; label: string; millis: number }

interface Message {
  id: number;
  from: string;
  to: string;
  type: string;
  slot: number;
  contents: string;
  ballot: string;
  value: string;
  votes: Vote[];
  sent: number;
}

interface Slot { number: number; majority: number; rounds: Round[]; omitted: number; decided: string[]; nodes: Known[] }
interface Round { ballot: string; value: string; cells: Cell[]; votes: number; chosen: boolean; announced: boolean }
interface Cell { promised: boolean; reported: Vote; voted: boolean; uncounted: boolean; refused: boolean }
interface Vote { slot: number; value: string; ballot: string }
interface Known { vote: Vote; decision: string; executed: boolean }

interface Step {
  position: number;
  text: string;
  node: string;
  action: string;
  slot: number;
  handlers: string[];
  wrong: boolean;
  minor: boolean;
  idle: boolean;
  lanes: Lane[];
  message?: Message;
  fate: string;
  vote: string;
}

interface Lane { down: boolean; votes: boolean; asks: string; leads: string }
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
  lost: boolean;
  unexplained: boolean;
}

interface Script { intro: string; parts: Part[]; outro: string; own: boolean; broken: boolean }
interface Part { prose: string; question: string; choices: Choice[] }
interface Choice { text: string; right: boolean; reason: string }

interface Guide {
  route: 'on-path' | 'reordered' | 'left' | 'foreign' | '';
  part: number;
  label: string;
  verb: string;
  messages: number[];
  node: string;
  intro: string;
  outcome: string;
  resume: number;
}

// From the program that writes the page.

interface Content {
  lessons: Lesson[];
  challenges: Challenge[];
  bugs?: Bug[];
  handlers: Record<string, Handler | undefined>;
  worker: string;
  bugSwitch: string;
  home: string;
}

interface Entry { id: string; title: string; group: string; scenario: string }
interface Lesson extends Entry { bug: string; shows?: string[]; challenge: string }
interface Challenge extends Entry { level: string; goal: string }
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
  /** Where in the run to open it: see positionOf. */
  at?: string;
  /** Whether a node's messages to itself arrive at once, if the reader has changed that. */
  own?: boolean;
  failure?: Failure;
  /** In a challenge without its bug, how the run differs with the bug. */
  comparison?: Comparison;
}

/** A run that another tool has recorded: its file, its trace page, and the rules that it breaks. */
interface Failure { name: string; trace: string; breaks: string[]; unchecked: string[]; events: number[] }

type Section = HTMLElement | false | undefined;

interface Point { x: number; y: number }

/** A rectangle around a point. */
interface Box extends Point { width: number; height: number }

// From diagram.js of package webpage. Its times are indices of the lists node, action and number.

interface DiagramRun {
  nodes: string[];
  /** The index of each node. */
  row: Record<string, number>;
  /** The number of the first event, unless number has a label for each. */
  first: number;
  number?: (number | string)[];
  node: number[];
  action: string[];
  bands: Band[][];
  copies: MessageCopy[];
  votes?: { at: number; node: string; text: string; fill: string }[];
  calls: { name: string; input: string; output: string; from: number; to: number; left: number }[];
  decided: { at: number; slot: number; isConflict?: boolean }[];
  cuts: { node: number; from: number; to: number; text: string }[];
}

interface Band { kind: string; from: number; to: number; text: string }

interface MessageCopy {
  message: { from: string; to: string; type: string; sent: number; copies: number };
  end: number;
  fate: string;
}

interface Marks { selected: number; related: MessageCopy[]; findings: { at: number }[]; named: string[]; hits: number[] }

declare const FATES: Record<string, string | undefined>;
declare function followLane(bands: Band[], was: Record<string, string>, is: Record<string, string>, at: number): void;
declare function newDiagram(canvas: HTMLCanvasElement, run: DiagramRun, marks: () => Marks, isSmall: boolean): {
  readColours(): void;
  layOut(): void;
  show(from: number, to: number): void;
  eventUnder(pointer: MouseEvent): number;
};

// In the worker, from Go's wasm_exec.js and from the module.

declare class Go {
  env: Record<string, string>;
  importObject: WebAssembly.Imports;
  run(instance: WebAssembly.Instance): Promise<void>;
}
declare function handleRequest(request: string): string;
