package rescue

// This file lets a recursive parser abort at its first error. The parser calls Fail, which panics,
// and its exported function defers Caught, which turns that panic back into an error.

// failure is a panic that only carries an error to the caller.
type failure struct{ error }

// Fail makes the function that deferred Caught return the error. It is for code that ends at the
// first error, such as a parser: the functions in between need not pass errors on.
func Fail(err error) { panic(failure{err}) }

// Check calls Fail unless the error is nil.
func Check(err error) {
	if err != nil {
		Fail(err)
	}
}

// Must returns a result, or calls Fail if there is an error.
func Must[T any](result T, err error) T {
	Check(err)
	return result
}

// Caught must be deferred. It sets err to the error of Fail, and lets other panics continue.
func Caught(err *error) {
	switch found := recover().(type) {
	case nil:
	case failure:
		*err = found.error
	default:
		panic(found)
	}
}
