package webpage

// PorcupineLicense is the notice that a page must carry if it has the script and style of the
// drawings of github.com/anishathalye/porcupine.
const PorcupineLicense = `The MIT License (MIT)

Copyright (c) Anish Athalye (me@anishathalye.com)` + mitTerms

// SegmenterLicense is the notice that a page must carry if its program cuts text with
// github.com/clipperhouse/uax29.
const SegmenterLicense = `MIT License

Copyright (c) 2020 Matt Sherman` + mitTerms

const mitTerms = `

Permission is hereby granted, free of charge, to any person obtaining a copy of this software and associated documentation files
(the "Software"), to deal in the Software without restriction, including without limitation the rights to use, copy, modify,
merge, publish, distribute, sublicense, and/or sell copies of the Software, and to permit persons to whom the Software is
furnished to do so, subject to the following conditions:

The above copyright notice and this permission notice shall be included in all copies or substantial portions of the Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF
MERCHANTABILITY, FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE AUTHORS OR COPYRIGHT HOLDERS BE
LIABLE FOR ANY CLAIM, DAMAGES OR OTHER LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM, OUT OF OR IN
CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE SOFTWARE.`
