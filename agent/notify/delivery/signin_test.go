package delivery

import "testing"

func TestSender_Send_signInPageIsNoDelivery(t *testing.T) {
	e := examples()["generic"]
	for page, isSignIn := range map[string]bool{
		`<!doctype html><form method=post><input name=p type="password"></form>`: true,
		"\n<html><TITLE>Sign in to your account</TITLE><script src=a.js>":        true,
		"<html><form action=/sso>\n<button>Log in with SSO</button></form>":      true,

		`OK`: false,
		`<html><title>Thanks</title><h1>Received: login is offline</h1>`: false,
		`<form><input name=search></form><a href=/admin>Sign in</a>`:     false,
		`<?xml version="1.0"?><result><status>queued</status></result>`:  false,
	} {
		webhook := e.serve(t, answering(200, page, "Content-Type", "text/html; charset=utf-8"))
		err := webhook.sender(t, e.url).Send(t.Context(), alarm())
		if (err != nil) != isSignIn || IsRefusal(err) != isSignIn {
			t.Errorf("%s: the error is %v, want a refusal: %t", page, err, isSignIn)
		}
	}
}
