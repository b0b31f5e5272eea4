// The worker that runs the protocol. Its first message has the module and its environment, and each
// later one a request in JSON. Every message gets one response.

self.onmessage = async (/** @type {MessageEvent} */ { data }) => {
  try {
    if (typeof data === 'string') {
      self.postMessage(handleRequest(data) ?? JSON.stringify({ fatal: 'the Go program has ended' }));
      return;
    }
    const go = new Go();
    go.env = data.env;
    const { instance } = await WebAssembly.instantiate(/** @type {ArrayBuffer} */ (data.module), go.importObject);
    void go.run(instance); // it defines handleRequest before it first waits
    self.postMessage('{}');
  } catch (error) {
    self.postMessage(JSON.stringify({ fatal: String(error) }));
  }
};
