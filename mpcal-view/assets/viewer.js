/*! Generated from the directory `viewer` by `npm run build`. Do not edit.

Includes preact 11.3.0

The MIT License (MIT)

Copyright (c) 2015-present Jason Miller

Permission is hereby granted, free of charge, to any person obtaining a copy
of this software and associated documentation files (the "Software"), to deal
in the Software without restriction, including without limitation the rights
to use, copy, modify, merge, publish, distribute, sublicense, and/or sell
copies of the Software, and to permit persons to whom the Software is
furnished to do so, subject to the following conditions:

The above copyright notice and this permission notice shall be included in all
copies or substantial portions of the Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR
IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF MERCHANTABILITY,
FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE
AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER
LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM,
OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE
SOFTWARE.
*/
"use strict";(()=>{var k,gt,Nn,K,ze,we,bt,ge,yt,je,Xe,Fn,ae=Symbol.for("pv"),xe={},Se=[],Hn=/^m(i|n|o|s|text|space)$/,vt=Array.isArray,wt=Se.slice,Q=Object.assign;function Y(t){t&&
t.parentNode&&t.remove()}function be(t,e,n,o,r){var s={type:t,props:e,key:n,ref:o,__k:null,__:null,__b:0,__e:null,__c:null,constructor:ae,__v:r||++gt,__i:-1,__u:0};return!r&&k.vnode&&k.
vnode(s),s}function A(t){return t.children}function ye(t,e){this.props=t,this.context=e,this.__g=0}function ee(t,e){if(e!=null){for(var n;e<t.__k.length;e++)if((n=t.__k[e])&&
n.__e)return n.__e;if(typeof t.type!="function"||t.props.__P)return null}return t.__&&ee(t.__,t.__i+1)}function ht(t){(8&t.__g||(t.__g|=8,K.push(t),we++))&&ze==
k.debounceRendering||((ze=k.debounceRendering)||queueMicrotask)(xt)}function xt(){try{for(var t,e,n,o,r,s,i,c=1;K.length;)if(k.__k&&k.__k(),K.length>c&&K.sort(bt),
t=K.shift(),c=K.length,t&&8&t.__g&&(r=t.__P)&&(o=(e=t.__v).__e,s=[],i=[],(n=Q({constructor:ae},e)).__v=e.__v+1,k.vnode&&k.vnode(n),qe(r,n,e,t.__n,r.namespaceURI,
32&e.__u?[o]:null,s,o||ee(e),32&e.__u,i),n.__v=e.__v,n.__.__k[n.__i]=n,Et(s,n,i),e.__=e.__e=null,n.__e!=o))for(;(n=n.__)&&n.__c&&!n.props.__P;)n.__e=null,n.__k.
some(function(l){return l&&(n.__e=l.__e)})}finally{(we=K.length)&&(ze||queueMicrotask)(xt)}}function St(t,e,n,o,r,s,i,c,l,p,u){var m,d,f,h,_,g,y,v=o.__k||Se;for(vt(
e)||(e=[e]),l=In(n,e,v,l,g=e.length),m=0;m<g;m++)(f=n.__k[m])!=null&&(d=~f.__i&&v[f.__i]||xe,f.__i=m,y=qe(t,f,d,r,s,i,c,l,p,u),h=f.__e,(d.ref!=f.ref||8&d.__u)&&
(d.ref&&Ke(d.ref,null,f,d),f.ref&&u.push(f.ref,f.__c||h,f)),_=_||h,!(4&f.__u)||f.__v&&l&&l==d.__e&&typeof f.type=="function"?typeof f.type=="function"&&y!==void 0?
l=y:h&&(l=h.nextSibling):l=kt(f,l,t,!d.__v),d.__&&(d.__=d.__e=null),f.__u&=-21);return n.__e=_,l}function In(t,e,n,o,r){var s,i,c,l,p,u,m,d,f,h=n.length,_=h,g=0,
y=0,v=t.__k=Array(r);for(s=0;s<r;s++)(i=e[s])!=null&&typeof i!="boolean"&&typeof i!="function"?(typeof i!="object"||i.constructor===String?i=v[s]=be(null,i):vt(
i)?i=v[s]=be(A,{children:i}):i.constructor===ae&&i.__b?i=v[s]=be(i.type,i.props,i.key,i.ref,i.__v):v[s]=i,l=s+g,i.__=t,i.__b=t.__b+1,c=null,~(p=i.__i=On(i,n,l,_))&&
(_--,(c=n[p])&&(c.__u|=2)),c&&c.__v?(i.__u|=16,p==l-1?g--:p==l+1?g++:p!=l&&(p>l?g--:g++,y=1)):(~p||(r>h?g--:r<h&&g++),typeof i.type!="function"&&(i.__u|=4))):v[s]=
null;if(y){for(u=[],m=[],s=0;s<r;s++)if((i=v[s])&&16&i.__u){for(g=0,d=u.length;g<d;)u[f=g+d>>1]<i.__i?g=f+1:d=f;u[g]=i.__i,m[s]=g+1}for(g=u.length;s--;)m[s]&&(m[s]==
g?g--:v[s].__u|=4)}if(_)for(s=0;s<h;s++)!(c=n[s])||2&c.__u||(c.__e==o&&(o=ee(c)),Je(c,c));return o}function kt(t,e,n,o){var r,s,i,c,l;if(typeof t.type=="functio\
n"){if(t.props.__P)return e;if(r=t.__k)for(s=0;s<r.length;s++)(i=r[s])&&(i.__=t,e=kt(i,e,n,!1));return e}for(e&&!e.parentNode&&(e=ee(t))&&!e.parentNode&&(e=null),
c=t.__e,l=e;l&&l.nodeType==8;)l=l.nextSibling;for(c!=l&&(!o&&n.moveBefore&&c.parentNode?n.moveBefore(c,e):n.insertBefore(c,e||null)),e=c;(e=e&&e.nextSibling)&&e.
nodeType==8&&!e.data.startsWith("$s"););return e}function On(t,e,n,o){var r,s=t.key,i=t.type,c=e[n],l=c&&!(2&c.__u);if(c===null&&s==null||l&&s==c.key&&i==c.type)return n;if(o>(l?1:0)){for(r=n-1;r>=0;r--)if((c=
e[r])&&!(2&c.__u)&&s==c.key&&i==c.type)return r;for(r=n+1;r<e.length;r++)if((c=e[r])&&!(2&c.__u)&&s==c.key&&i==c.type)return r}return-1}function _t(t,e,n){n==null&&
(n=""),e[0]=="-"?t.setProperty(e,n):t[e]=n}function _e(t,e,n,o,r){var s,i;if(e=="style")if(typeof n=="string")t.style.cssText=n;else{if(typeof o=="string"&&(t.style.
cssText=o=""),o)for(e in o)n&&e in n||_t(t.style,e);if(n)for(e in n)o&&n[e]===o[e]||_t(t.style,e,n[e])}else if(e[0]=="o"&&e[1]=="n")typeof n!="function"&&(n=null),
(t.__e||(t.__e={}))[e]=n,n&&typeof o=="function"||(i=Xe[e]||(Xe[e]=Dn(e)),(t.__a||(t.__a={}))[e]=je,s=e!=(e=e.replace(yt,"$1")),(e=e.slice(2))[0]<"a"&&(e=e.toLowerCase()),
n?t.addEventListener(e,i,s):t.removeEventListener(e,i,s));else{if(r=="http://www.w3.org/2000/svg")e=e.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(e!=
"width"&&e!="height"&&e!="href"&&e!="list"&&e!="form"&&e!="tabIndex"&&e!="download"&&e!="rowSpan"&&e!="colSpan"&&e!="role"&&e!="popover"&&e in t)try{return void(t[e]=
n??"")}catch{}if(typeof n=="function")return;n==null||n===!1&&e[4]!="-"?t.removeAttribute(e):t.setAttribute(e,e=="popover"&&n==1?"":n)}}function Dn(t){return function(e){
var n=this.__e;if(n){if(n=n[t],e[ge]==null)e[ge]=je++;else if(e[ge]<this.__a[t])return;return n(k.event?k.event(e):e)}}}function qe(t,e,n,o,r,s,i,c,l,p){var u,m,
d,f,h,_,g,y,v,w,b,S,T,F,x,V,H,D,E=e.type;if(e.constructor!==ae)return null;128&n.__u&&(l=32&n.__u,u=n.__c.__z)&&(e.__u|=l,m=s=[],u.nodeType==8?c=ve(u,s):s.push(
u),c=s[0]||c),(u=k.__b)&&u(e);e:if(typeof E=="function"){d=i.length;try{if(y=e.props,v=(u=E.prototype)&&u.render,w=(u=E.contextType)&&o[u.__c],b=u?w?w.props.value:
u.__:o,(f=n.__c)?(e.__c=f,2&f.__g&&(f.__g|=1)):(v?e.__c=f=new E(y,b):(e.__c=f=new ye(y,b),f.constructor=E,f.render=Vn),w&&w.sub(f),f.state||(f.state={}),f.__n=o,
f.__g|=8,f.__h=[],f.__k=[]),v&&(f.__s||(f.__s=f.state),E.getDerivedStateFromProps&&(f.__s==f.state&&(f.__s=Q({},f.__s)),Q(f.__s,E.getDerivedStateFromProps(y,f.__s)))),
h=f.props,_=f.state,f.__v=e,n.__c){if(y!==h&&v&&!E.getDerivedStateFromProps&&f.componentWillReceiveProps&&f.componentWillReceiveProps(y,b),e.__v==n.__v&&!(8&f.__g)||
!(4&f.__g)&&f.shouldComponentUpdate&&f.shouldComponentUpdate(y,f.__s,b)===!1){e.__v!=n.__v&&(f.props=y,f.state=f.__s,f.__g&=-9),e.__e=n.__e,e.__k=n.__k,e.__k.some(
function(R){R&&(R.__=e)}),Se.push.apply(f.__h,f.__k),f.__k=[],f.__h.length&&i.push(f),c=ee(n);break e}f.componentWillUpdate&&f.componentWillUpdate(y,f.__s,b),v&&
f.componentDidUpdate&&f.__h.push(function(){f.componentDidUpdate(h,_,g)})}else v&&!E.getDerivedStateFromProps&&f.componentWillMount&&f.componentWillMount(),v&&f.
componentDidMount&&f.__h.push(f.componentDidMount);f.context=b,f.props=y,f.__P=t,f.__g&=-5,S=k.__r,T=v?1:25;do f.__g&=-9,S&&S(e),u=f.render(f.props,f.state=f.__s,
f.context);while(8&f.__g&&--T);v&&(Se.push.apply(f.__h,f.__k),f.__k=[]),f.state=f.__s,f.getChildContext&&(o=Q({},o,f.getChildContext())),v&&n.__c&&f.getSnapshotBeforeUpdate&&
(g=f.getSnapshotBeforeUpdate(h,_)),F=u&&u.type===A&&u.key==null?u.props.children:u,y.__P&&(u=c,r=(t=y.__P).namespaceURI,l=s=null,n.props&&n.props.__P!=t&&(n.__k.
some(function(R){R&&Je(R,R)}),n.__k=null),c=n.__k&&ee(n,0)),c=St(t,F,e,n,o,r,s,i,c,l,p),y.__P&&(e.__e=null,c=u),e.__u&=-161,m&&m.some(Y),f.__h.length&&i.push(f),
1&f.__g&&(f.__g&=-4)}catch(R){if(i.length=d,e.__v=null,l||s)if(R&&R.then){if(e.__u|=128|l,s){for(~(H=s.indexOf(c||void 0))||(H=s.length);(D=s[H-1])&&D.nodeType==
8;)H--;for(;H<s.length;H++)if(D=s[H])if(s[H]=null,x){if(D==V)break}else{if(D.nodeType!=8)break;D.data.startsWith("$s")&&(V=ve(x=D))}}if(!x){for(;c&&c.nodeType==
8&&c.nextSibling;)c=c.nextSibling;x=c}(u=ve(x=e.__c.__z||(e.__c.__z=x)))?(e.__e=x,c=u):e.__e=c,c=c&&c.nextSibling}else s&&s.some(Y);else e.__e=n.__e;e.__k||(e.__k=
n.__k||[]),e.__k.some(function(he){he&&(he.__=e)}),R&&R.then||Mt(e),(u=n.__c)&&u.__v!=e&&((e.__c=u).__v=e),k.__e(R,e,n)}}else c=e.__e=Wn(n.__e,e,n,o,r,s,i,l,p,t);
return(u=k.diffed)&&u(e),c}function ve(t,e){if(t&&t.nodeType==8&&t.data.startsWith("$s"))for(var n=1;t=t.nextSibling;){if(t.nodeType==8){if(t.data.startsWith("$\
s"))n++;else if(t.data.startsWith("/$s")&&!--n)return t}e&&e.push(t)}}function Mt(t){t&&(t.__c&&(t.__c.__g|=4),t.__k&&t.__k.some(Mt))}function Et(t,e,n){for(var o=0;o<
n.length;)Ke(n[o++],n[o++],n[o++]);k.__c&&k.__c(e,t),t.some(function(r){try{t=r.__h,r.__h=[],t.some(function(s){s.call(r)})}catch(s){k.__e(s,r.__v)}})}function Wn(t,e,n,o,r,s,i,c,l,p){
var u,m,d,f,h,_,g,y,v=n.props||xe,w=e.props,b=e.type;if(b=="svg"?r="http://www.w3.org/2000/svg":b=="math"?r="http://www.w3.org/1998/Math/MathML":r||(r="http://w\
ww.w3.org/1999/xhtml"),s){for(u=0;u<s.length;u++)if((h=s[u])&&(b?h.localName==b:h.nodeType==3)){t=h,s[u]=null;break}}if(!t){if(y=p.ownerDocument||document,!b)return y.
createTextNode(w);t=y.createElementNS(r,b,w.is?w:p),c&&(k.__m&&k.__m(e,s),c=!1),s=null}if(b){if(p=b=="template"&&t.content||t,s=b=="textarea"&&w.defaultValue!=null?
null:s&&wt.call(p.childNodes),!c&&s)for(v={},u=0;u<t.attributes.length;u++)v[(h=t.attributes[u]).name]=h.value;for(u in v)h=v[u],u=="dangerouslySetInnerHTML"?d=
h:u=="children"||u in w||u=="value"&&"defaultValue"in w||u=="checked"&&"defaultChecked"in w||_e(t,u,null,h,r);for(u in w)h=w[u],u=="children"?f=h:u=="dangerousl\
ySetInnerHTML"?m=h:u=="value"?_=h:u=="checked"?g=h:c&&typeof h!="function"||v[u]===h||_e(t,u,h,v[u],r);m?(c||d&&(m.__html==d.__html||m.__html==t.innerHTML)||(t.
innerHTML=m.__html),e.__k=[]):(d&&(t.textContent=""),(b=="foreignObject"||r=="http://www.w3.org/1998/Math/MathML"&&Hn.test(b))&&(r="http://www.w3.org/1999/xhtml"),
St(p,f,e,n,o,r,s,i,s?s[0]:n.__k&&ee(n,0),c,l),s&&s.some(Y)),c&&b!="textarea"||(u="value",b=="progress"&&_==null?t.removeAttribute(u):_==null||_===t[u]&&(b!="pro\
gress"||_)||_e(t,u,_,v[u],r),u="checked",g!=null&&g!=t[u]&&_e(t,u,g,v[u],r))}else v===w||c&&t.data==w||(t.data=w);return t}function Ke(t,e,n,o){try{typeof t=="f\
unction"?e?e.__x=t(e)||1:o&&(o=o.__c||o.__e)&&(e=o.__x)&&(o.__x=null,typeof e=="function"?e():t(null)):t.current=e}catch(r){k.__e(r,n)}}function Je(t,e,n){var o,
r,s,i;if(k.unmount&&k.unmount(t),!(o=t.ref)||o.current&&o.current!=t.__e||Ke(o,null,e,t),o=t.__c){if(o.componentWillUnmount)try{o.componentWillUnmount()}catch(c){
k.__e(c,e)}o.__P=o.__n=null}if(o=t.__k)for(i=0;i<o.length;i++)o[i]&&Je(o[i],e,typeof t.type!="function"||n&&!t.props.__P);n||((o=t.__c)&&(o=o.__z)&&(r=ve(o,s=[]))&&
(o==t.__e&&s.some(Y),Y(r),Y(o)),Y(t.__e)),t.__e=t.__c=t.__=null}function Vn(t,e,n){return this.constructor(t,n)}function ce(t,e){var n,o,r,s;k.__&&k.__(t,e),e.nodeType==
9&&(e=e.documentElement),o=(n=t&&32&t.__u)?null:e.__k,e.__k=be(A,{children:[t]}),r=[],s=[],qe(e,e.__k,o||xe,xe,e.namespaceURI,o?null:e.firstChild?wt.call(e.childNodes):
null,r,o?o.__e:e.firstChild,n,s),Et(r,e.__k,s),e.__k.props.children=null}k={__e:function(t,e,n,o){for(var r,s,i;e=e.__;)if((r=e.__c)&&(e=r.__v)&&!(1&r.__g)){r.__g|=4;try{if((i=(s=r.constructor)&&s.getDerivedStateFromError)&&r.setState(
s.getDerivedStateFromError(t)),r.componentDidCatch&&(r.componentDidCatch(t,o||{}),i=1),i&&8&r.__g)return void(r.__g|=2)}catch(c){t=c}}throw we=0,t}},gt=0,Nn=function(t){
return t!=null&&t.constructor===ae},ye.prototype.setState=function(t,e){var n=this.__s;n&&n!=this.state||(n=this.__s=Q({},this.state)),typeof t=="function"&&(t=
t(Q({},n),this.props)),t&&(Q(n,t),this.__v&&(e&&this.__k.push(e),ht(this)))},ye.prototype.forceUpdate=function(t){this.__v&&(this.__g|=4,t&&this.__h.push(t),ht(
this))},ye.prototype.render=A,K=[],we=0,bt=function(t,e){return t.__v.__b-e.__v.__b},ge=Symbol(),yt=/(PointerCapture)$|Capture$/i,je=0,Xe={},Fn=0;var Nt,I,$t,Ze=Object.is,ke=0,Ft=[],Me=[],P=k,Rt=P.__r,At=P.diffed,Tt=P.__c,Lt=P.unmount;function ue(t){var e=Nt++;P.__h&&P.__h(I,e,ke||t),ke=0;var n=I.__H||(I.
__H={__:[],__h:[]});return n.__[e]||(n.__[e]={})}function M(t){return ke=1,Un(Ot,t)}function Un(t,e,n){var o,r=ue(2);return r.t=t,r.__c||(r.__=[n?n(e):Ot(void 0,
e),function(s){var i=(r.__N||r.__)[0],c=r.t(i,s);Ze(i,c)||(r.__N=[c,r.__[1]],r.__c.setState({}))}],r.__c=I,I.__f||(I.__f=!0,I.shouldComponentUpdate=(o=I.shouldComponentUpdate,
function(s,i,c){var l=this.__H;if(!l)return!0;var p=!1,u=this.props!=s;if(l.__.some(function(d){d.__N&&(p=!0,Ze(d.__[0],d.__N[0])||(u=!0))}),o){var m=o.call(this,
s,i,c);return p?m||u:m}return!p||u}))),r.__}function B(t,e){var n=ue(3);!P.__s&&Qe(n.__H,e)&&(n.__P=!0,n.__=t,n.u=e,I.__H.__h.push(n))}function X(t,e){var n=ue(
4);!P.__s&&Qe(n.__H,e)&&(n.__P=!1,n.__=t,n.u=e,I.__h.push(n))}function G(t){return ke=5,C(function(){return{current:t}},[])}function C(t,e){var n=ue(7);return Qe(n.__H,e)&&(n.__=t(),n.__H=e),n.__}function Ht(t){var e=ue(10),n=M();return e.__=t,I.componentDidCatch||(I.componentDidCatch=function(o,r){e.__&&e.__(o,r),n[1](o)}),[n[0],function(){return n[1]()}]}function It(t){for(var e,n=[],o=function(){try{le(e)}catch(r){t?P.__e(r,{__:(e=e.__P)&&e.__v}):(e.__c=function(){throw r},n.push(e))}};e=Me.shift();)o();Me=n}function Bn(){
var t;do for(It(1);t=Ft.shift();){var e=t.__H;if(t.__P&&e)try{e.__h.some(le),e.__h.some(Ye),e.__h=[]}catch(n){e.__h=[],P.__e(n,t.__v)}}while(Me.length)}P.__k=It,
P.__r=function(t){Rt&&Rt(t);var e=t.__c,n=e.__H;n&&(I==e?e.__h=[]:(n.__h.some(le),n.__h.some(Ye)),n.__h=[],n.__.some(function(o){o.__N&&(o.__=o.__N),o.u=o.__N=void 0})),
I=e,Nt=0},P.diffed=function(t){At&&At(t);var e=t.__c;e&&e.__H&&(e.__H.__h.length&&Pt(Ft.push(e)),e.__H.__.some(function(n){n.u&&(n.__H=n.u)})),I=null},P.__c=function(t,e){
e.some(function(n){try{n.__h.some(le),n.__h=n.__h.filter(function(o){return!o.__||Ye(o)})}catch(o){n.__h=[function(){throw o}]}}),Tt&&Tt(t,e)},P.unmount=function(t){
Lt&&Lt(t);var e,n,o=t.__c;o&&o.__H&&(o.__H.__.some(function(r){try{if(r.__P&&r.__c){if(n===void 0){for(n=t.__;n&&(!n.__c||!n.__c.__P);)n=n.__;n=n&&n.__c}r.__P=n,
Pt(Me.push(r))}else le(r)}catch(s){e=s}}),o.__H=void 0,e&&P.__e(e,o.__v))};var Ct=typeof requestAnimationFrame=="function";function Gn(t){var e=function(){clearTimeout(
n),Ct&&cancelAnimationFrame(o),setTimeout(t)},n=setTimeout(e,35),o=Ct&&requestAnimationFrame(e)}function Pt(t){t!=1&&$t==P.requestAnimationFrame||(($t=P.requestAnimationFrame)||
Gn)(Bn)}function le(t){var e=t.__c;typeof e=="function"&&(t.__c=void 0,e())}function Ye(t){t.__c=t.__()}function Qe(t,e){return!t||t.length!=e.length||e.some(function(n,o){
return!Ze(n,t[o])})}function Ot(t,e){return typeof e=="function"?e(t):e}function J(t){if(typeof t=="object")return Array.isArray(t)?t:"set"in t?t.set:"map"in t?t.map:void 0}function j(t){return typeof t=="object"&&"map"in t&&!Array.
isArray(t)}function ne(t){return typeof t=="object"&&"set"in t}function Ee(t,e){return j(t)?t.map[e]?.[1]:J(t)?.[e]}function te(t){return Array.isArray(t)?t.map(
te):j(t)?{map:t.map.map(([e,n])=>[e,te(n)])}:ne(t)?{set:t.set.map(te)}:t}function Dt(t){return typeof t=="string"&&/^\w*[A-Za-z]\w*$/.test(t)}function pe(t){return Dt(
t)?`.${t}`:`[${O(t,60)}]`}function $e(t,e){return j(t)?pe(t.map[e]?.[0]??e):ne(t)?"{\u2026}":`[${e+1}]`}function N(t,e){return t.length<=e?t:`${t.slice(0,Math.max(
0,e-1)).replace(/[\ud800-\udbff]$/,"")}\u2026`}function $(t){let e=n=>`\\u${n.charCodeAt(0).toString(16).padStart(4,"0")}`;return t.replace(/(?![\n\t])[\p{Cc}\p{Cs}\p{Bidi_Control}\u2028\u2029\ufffe\uffff]/gu,
e)}function O(t,e=1/0){let n="",o=(i,c,l,p,u)=>{n+=i;for(let[m,d]of c.entries()){if(n.length>e)return;m>0&&(n+=l),u(d)}n+=p},r=i=>{typeof i=="boolean"?n+=i?"TRU\
E":"FALSE":typeof i=="number"?n+=String(i):typeof i=="string"?n+=$(JSON.stringify(N(i,e))):Array.isArray(i)?o("<<",i,", ",">>",r):"set"in i?o("{",i.set,", ","}",
r):"map"in i?s(i.map):n+=$(N("model"in i?i.model:i.text,e))},s=i=>{i.length===0?n+="<<>>":i.slice(0,e).every(([c])=>Dt(c))?o("[",i,", ","]",([c,l])=>{n+=`${c} |\
-> `,r(l)}):o("(",i," @@ ",")",([c,l])=>{r(c),n+=" :> ",r(l)})};return r(t),N(n,e)}var Ae=class{constructor(e,n){this.steps=n;this.state=e.map(({initial:o})=>o===void 0?void 0:te(o))}steps;state;log=[];starts=[];seek(e){for(this.starts.length>
e+1&&(this.undo(this.starts[e+1]??0),this.starts.length=e+1);this.starts.length<=e;){let n=this.steps[this.starts.length]?.changes??[];this.starts.push(this.log.
length);for(let o of n)this.apply(o)}}edits(e){return this.seek(e-1),this.starts.push(this.log.length),this.applyAll(this.steps[e]?.changes??[])}preview(e,n,o){
this.seek(e);let r=this.log.length,s=o(this.applyAll(n));return this.undo(r),s}marks(){let e=()=>({children:new Map,removed:[]}),n=e(),o=this.starts.at(-1)??0;for(let[
r,s]of(this.steps[this.starts.length-1]?.changes??[]).entries()){let i=n;for(let f of[s[0],...s[1]]){let h=i.children.get(f)??e();i.children.set(f,h),i=h}let c=this.
log[o+r]?.removed??[];if(s.length===3){i.action||Object.assign(i,{action:"replace",before:c[0]});continue}let[,,l,p,u]=s,m=[...i.children].filter(([f])=>f<l||f>=
l+p),d=u.length-p;i.children=new Map(m.map(([f,h])=>[f<l?f:f+d,h]));for(let f of u.keys())i.children.set(l+f,{...e(),action:"insert"});for(let f of c)f!==void 0&&
i.removed.push(f)}return n}applyAll(e){return e.flatMap(n=>{let o=n[0],r=this.state[o],s="";for(let l of n[1])s+=$e(r,l),r=Ee(r,l);let i=this.apply(n);if(n.length===
3)return[{variable:o,path:s,action:"replace",before:r,after:n[2]}];let c=(l,p)=>j(r)?[s+pe(l[0]),l[1]]:[ne(r)?s:`${s}[${n[2]+p+1}]`,l];return[...i.map(c).map(([
l,p])=>({variable:o,path:l,action:"remove",before:p})),...n[4].map(c).map(([l,p])=>({variable:o,path:l,action:"insert",after:p}))]})}apply(e){let n=this.state,o=e[0];
for(let s of e[1]){let i=n[o];[n,o]=j(i)?[i.map[s]??[],1]:[J(i)??[],s]}let r=e.length===3?et(n,o,1,[te(e[2])]):et(J(n[o])??[],e[2],e[3],e[4].map(te));return this.
log.push(r),r.removed}undo(e){for(let{array:n,at:o,inserted:r,removed:s}of this.log.splice(e).reverse())et(n,o,r,s)}},Re=1e4;function et(t,e,n,o){let r=t.splice(
e,n,...o.slice(0,Re));for(let s=Re;s<o.length;s+=Re)t.splice(e+s,0,...o.slice(s,s+Re));return{array:t,at:e,inserted:o.length,removed:r}}var zn=/^\s*(?:mapping\s+macro|macro|procedure|archetype)\s+\w+|^\w+(?=(?:\([^()]*\))?\s*==)/,Te=class{constructor(e){this.document=e;this.files=(e.sources??[]).
map(({text:n})=>n.split(/\r?\n/))}document;files;comments=new Map;span(e){return e===void 0?void 0:this.document.spans?.[e]}name(e){return this.document.sources?.[e]?.
name.replace(/^.*[/\\]/,"")??""}lines(e){return this.files[e]??[]}body(e){return this.span(e.label===void 0?void 0:this.document.labels?.[e.label]?.span)}caption(e){
let n=this.body(e),o=e.branches?.find(({text:r,span:s})=>r.startsWith("either")&&q(n,this.span(s)))?.span;if(o!==void 0)return this.comments.has(o)||this.comments.
set(o,this.openingComment(o)),this.comments.get(o)}endOfSection([e,n,,o]){let r=c=>/^\s*\w+:[+-]?(\s|$)/.test(c),s=this.lines(e),i=r(s[n-1]??"")?s.slice(n,o).findIndex(
r):-1;return i<0?o:n+i}definition([e,n]){let o=this.lines(e);for(let r=n;r>0;r-=1){let s=zn.exec(o[r-1]??"")?.[0].trim();if(s)return{line:r,heading:s}}}openingComment(e){
let[n,o]=this.span(e)??[0,0],r=this.lines(n),s=l=>/^\s*\\\*+\s*(.*)$/.exec(r[l-1]??"")?.[1],i=/^\s*(\}\s*)?(either|or)?\s*\{?\s*$/.test(r[o-1]??"")?o+1:o;for(;s(
i-1)!==void 0;)i-=1;let c=[];for(let l=i;s(l)!==void 0;l+=1)c.push(s(l));return c.join(" ").split(/\.(?:\s|$)/)[0]||void 0}};function q(t,e){return!!t&&!!e&&t[0]===
e[0]&&t[1]<=e[1]&&e[3]<=t[3]}var se=class{constructor(e){this.document=e;if(e.format!=="mpcal-run"||e.version!==1)throw new Error(`expected version 1 of the format mpcal-run, found version ${e.
version} of ${e.format}`);this.steps=e.steps??[],this.lanes=e.lanes??[],this.variables=e.variables??[],this.messages=e.messages??[],this.faults=e.faults??[],this.
outcome=e.outcome,this.sources=new Te(e),this.finalStep=Math.min(this.outcome.step??1/0,this.steps.length-1);for(let n of this.messages)Wt(this.messagesByStep,[
n.sent,n.received,n.lost],n),n.channel&&this.channels.add(n.channel.split(/[[.]/,1)[0]??"");for(let n of this.faults)Wt(this.faultsByStep,[n.start,n.end],n)}document;steps;lanes;variables;messages;faults;outcome;sources;finalStep;channels=new Set;messagesByStep=new Map;faultsByStep=new Map;get hasFailed(){
return!["ok","incomplete"].includes(this.outcome.kind)}get pendingText(){return this.isLogged?"not received in the log":"still in transit"}get isLogged(){return[
"trace","simulation"].includes(this.document.origin)}cursor(){return new Ae(this.variables,this.steps)}step(e){return this.steps[e]??{}}laneName(e){return e===void 0?
void 0:this.lanes[e]?.name}stepName(e){let n=e.label===void 0?void 0:this.document.labels?.[e.label]?.name,[o,r]=[e.text?.split(`
`,1)[0],`${this.laneName(e.lane)??""} `],s=o?.startsWith(r)?o.slice(r.length):o;return n??s??(e.kind==="initial"?"Initial state":"Step")}messagesAt(e){return this.
messagesByStep.get(e)??[]}faultsAt(e){return this.faultsByStep.get(e)??[]}repeats(e){let{cycle:n}=this.outcome;return n!==void 0&&e>n}cycleText(){let{cycle:e}=this.
outcome,n=this.steps.length;return e===void 0?void 0:e+1>=n?`The run stays in the state of step ${n} forever.`:`${e+2===n?`Step ${n} repeats`:`Steps ${e+2} to ${n}\
 repeat`} forever: step ${n} returns to the state of step ${e+1}.`}};function Wt(t,e,n){for(let o of e){if(o===void 0)continue;let r=t.get(o);r?r.at(-1)!==n&&r.
push(n):t.set(o,[n])}}var Le="ui-monospace, Menlo, Consolas, 'DejaVu Sans Mono', monospace";function Ce({columns:t,run:e},n){let o=e.messages.length>0?210:130;return Math.floor(Math.max(84,Math.min(o,n/Math.max(1,t.length))))}var ie=class{constructor(e,n,o,r){
this.view=e;this.first=n;this.end=o;this.laneWidth=r;this.width=e.columns.length*r,this.height=(o-n)*46}view;first;end;laneWidth;width;height;get steps(){return this.
view.rows.slice(this.first,this.end)}x(e){let n=this.view.column(e);return n===void 0?void 0:(n+.5)*this.laneWidth}y(e){return(this.view.row(e)-this.first+.5)*46}overlaps(e,n){
return this.view.row(n)>=this.first-1&&this.view.row(e)<=this.end}clamp(e){return Math.max(-46,Math.min(this.height+46,e))}};var Xn=Symbol.for("pv"),jn=0;function a(t,e,n,o,r,s){e||(e={});var i,c,l=e;if("ref"in l&&typeof t!="function")for(c in l={},e)c=="ref"?i=e[c]:l[c]=e[c];var p={type:t,props:l,key:n,ref:i,__k:null,
__:null,__b:0,__e:null,__c:null,constructor:Xn,__v:--jn,__i:-1,__u:0};return(r||s)&&(p.__source=r,p.__self=s),k.vnode&&k.vnode(p),p}var qn=200;function Vt({frame:t,palette:e}){let{faults:n,steps:o}=t.view.run,r=n.filter(({start:s,end:i=o.length})=>t.overlaps(s,i));return a(A,{children:r.slice(
-qn).map(s=>a(Kn,{fault:s,frame:t,palette:e}))})}function Kn({fault:t,frame:e,palette:n}){let{kind:o,text:r,start:s,end:i=e.view.run.steps.length}=t,l=(t.lanes?.
length?t.lanes:e.view.columns).flatMap(_=>e.x(_)??[]),p=e.clamp(e.y(s)-46*.3),u=e.clamp(e.y(i)+46*.3)-p,m=o==="crash"?n.danger:n.warning,d=o==="partition"?e.laneWidth/
2:14,f=o==="partition"?l.flatMap(_=>[_-d,_+d]):[],h=f.filter(_=>_>0&&_<e.width&&f.indexOf(_)===f.lastIndexOf(_));return a("g",{class:`fault ${["crash","partitio\
n"].includes(o)?o:"other"}`,fill:m,children:[a("title",{children:$(r)}),l.map(_=>a("rect",{x:_-d,y:p,width:2*d,height:u,rx:o==="partition"?0:5,"fill-opacity":.16})),
h.map(_=>a("path",{d:`M${_} ${p}v${u}`,stroke:m,"stroke-width":2,"stroke-dasharray":"7 4"})),o==="crash"&&e.overlaps(s,s)&&l.map(_=>a(tt,{x:_,y:e.y(s),colour:m}))]})}
function tt({x:t,y:e,colour:n}){return a("path",{d:`M${t+4} ${e-12}l-12 14h7l-3 10l12 -14h-7z`,fill:n})}var Jn=60,Zn=32,nt=8;function Ut(t){let{view:e}=t,n=[],o=new Set(t.steps.flatMap(s=>e.run.messagesAt(s).slice(0,Zn))),r=o.size+Jn;for(let s of e.run.messages){let{
sent:i,received:c=s.lost}=s;if(o.size>=r)break;i===void 0||c===void 0||!t.overlaps(i,c)||e.showsStep(i)&&e.showsStep(c)&&o.add(s)}for(let s of o){let i=Yn(t,s);
i&&n.push(i)}return n}function Yn(t,e){let{sent:n,received:o,lost:r}=e,s=o!==void 0?"received":r!==void 0?"lost":"pending",i=o??r,[c,l]=[n===void 0?void 0:t.x(e.
from),t.x(e.to)],p=t.laneWidth*.42,u=h=>h>t.width/2?-1:1;if(c===void 0||n===void 0){if(l===void 0||i===void 0)return;let h={x:l,y:t.y(i)},_={x:l+u(l)*p,y:h.y-46/
2};return{message:e,fate:s,from:_,to:Pe(_,h,nt)}}let m={x:c,y:t.y(n)};if(l===void 0||i===void 0||i===n){let h=l!==void 0&&l!==c;if(h&&s==="received")return{message:e,
fate:s,from:m,to:Pe(m,{x:l,y:m.y},2)};let _=h?l-Math.sign(l-c)*16:c+u(c)*p;return{message:e,fate:s,from:m,to:{x:_,y:m.y+46*.36}}}let d={x:l,y:t.y(i)};if(l!==c){
let h=Pe(m,d,s==="lost"?18:nt);return{message:e,fate:s,whole:[m,h],...Qn(t,m,h)}}[m.y,d.y]=[t.clamp(m.y),t.clamp(d.y)];let f={x:l-u(l)*p*1.5,y:(m.y+d.y)/2};return{
message:e,fate:s,from:m,bend:f,to:Pe(f,d,nt)}}function Pe(t,e,n){let o=n/Math.hypot(e.x-t.x,e.y-t.y);return{x:e.x-(e.x-t.x)*o,y:e.y-(e.y-t.y)*o}}function Qn(t,e,n){
let o=r=>({x:e.x+(n.x-e.x)*(r-e.y)/(n.y-e.y),y:r});return e.y===n.y?{from:e,to:n}:{from:o(t.clamp(e.y)),to:o(t.clamp(n.y))}}var rt=10,st=11,Bt=6.7*rt/11,eo=3,to=[.5,.62,.38,.74,.26],no=6;function Gt(t,e){let n=new ot;for(let r of t.steps){let s=t.x(t.view.run.step(r).lane);s!==void 0&&
n.add({x:s,y:t.y(r),width:20,height:18})}for(let{to:r}of e)n.add({...r,width:16,height:10});let o=[];for(let r of e.toSorted((s,i)=>+(i.fate==="received")-+(s.fate===
"received"))){let s=oo(t,r).find(i=>n.isFree(i));s&&(n.add(s),o.push(s))}return o}function oo(t,e){let[n,o]=e.whole??[e.from,e.to],r=Math.abs(o.y-n.y)/46,i=(r<=
no?to:[1-1.5/r,1-2.5/r,1.5/r,2.5/r]).map(u=>ro(n,e.bend,o,u)),c=Math.min(230,Math.max(Math.abs(o.x-n.x),t.laneWidth*.85)-26),l=so($(e.message.label),Math.floor(
c/Bt));return l.slice(0,r<.5?1:eo).map((u,m)=>l.slice(0,m+1)).reverse().flatMap(u=>{let m=Math.max(...u.map(_=>_.length))*Bt+6,d=u.length*st+2,f=_=>Math.max(m/2,
Math.min(t.width-m/2,_)),h={x:o.x+Math.sign(o.x-n.x)*(m/2+10),y:o.y};return[...i,...r<.5?[h]:[]].filter(({y:_})=>_>0&&_<t.height).map(({x:_,y:g})=>({arrow:e,lines:u,
x:f(_),y:g,width:m,height:d}))})}function ro(t,e,n,o){let r=(s,i)=>({x:s.x+(i.x-s.x)*o,y:s.y+(i.y-s.y)*o});return e?r(r(t,e),r(e,n)):r(t,n)}function so(t,e){let n=[];
for(let o of t.split(" ").filter(Boolean)){let r=n.at(-1);r!==void 0&&r.length+o.length<e?n[n.length-1]=`${r} ${o}`:n.push(N(o,Math.max(e,16)))}return n}var ot=class{rows=new Map;add(e){
let n=Math.floor(e.y/46),o=this.rows.get(n)??[];this.rows.set(n,o),o.push(e)}isFree({x:e,y:n,width:o,height:r}){let s=i=>2*Math.abs(i.x-e)<i.width+o&&2*Math.abs(
i.y-n)<i.height+r;return[-1,0,1].every(i=>!this.rows.get(Math.floor(n/46)+i)?.some(s))}};function zt({frame:t,palette:e,selected:n}){let o=Ut(t),r=({message:i})=>n!==void 0&&[i.sent,i.received,i.lost].includes(n),s=({fate:i,message:c})=>i==="lost"?e.
danger:e.series(c.from);return a(A,{children:[o.map(i=>a(it,{arrow:i,colour:s(i),width:r(i)?2.6:1.3})),Gt(t,o).map(({arrow:i,lines:c,x:l,y:p,width:u,height:m})=>a(
"g",{class:"label",transform:`translate(${l.toFixed(1)} ${(p-m/2).toFixed(1)})`,children:[a("rect",{x:(-u/2).toFixed(1),width:u.toFixed(1),height:m,rx:3,fill:e.
background,stroke:s(i),"stroke-opacity":.45}),c.map((d,f)=>a("text",{y:(f+1)*st-1.5,"font-size":rt,"text-anchor":"middle",fill:{received:e.text,lost:e.danger,pending:e.
muted}[i.fate],children:d}))]}))]})}var io={received:"M0 0L-9 -4L-9 4Z",lost:"M-5 -5L5 5M-5 5L5 -5",pending:"M0 0a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0 -7 0"};function it({
arrow:t,colour:e,width:n}){let{from:o,to:r,bend:s,fate:i,message:c}=t,l=s??o,p=Math.round(Math.atan2(r.y-l.y,r.x-l.x)*180/Math.PI),[u,m,d]=[o,l,r].map(({x:f,y:h})=>`${f.
toFixed(1)} ${h.toFixed(1)}`);return a("g",{class:`message ${i}`,stroke:e,"stroke-width":n,fill:"none",children:[a("title",{children:$(c.label)}),a("path",{d:`M${u}${s?
`Q${m} `:"L"}${d}`,"stroke-dasharray":i==="received"?void 0:"4 4"}),a("path",{d:io[i],transform:`translate(${d}) rotate(${i==="lost"?0:p})`,fill:i==="received"?
e:void 0,"stroke-width":i==="lost"?2.2:void 0})]})}function Ne({frame:t,palette:e,selected:n}){let{run:o,columns:r}=t.view,s=i=>{let{lane:c,kind:l}=o.step(i),[p,u]=[t.x(c),t.y(i)],m=o.faultsAt(i).some(_=>_.kind===
"crash"&&_.start===i);if(p===void 0||m)return null;let d=l==="failed"||l==="rejected",f=d?e.danger:l==="unchecked"?e.muted:e.series(c);return a("g",{stroke:f,"s\
troke-width":1.5,children:[a("circle",{cx:p,cy:u,r:d?9:i===n?7:5,fill:l!==void 0&&!d?e.background:f}),d&&a("path",{d:`M${p-4} ${u-4}l8 8m0 -8l-8 8`,stroke:e.background,
"stroke-width":2})]})};return a("g",{"font-family":Le,"font-size":11,children:[r.map(i=>a("path",{d:`M${t.x(i)??0} 0v${t.height}`,stroke:e.series(i),"stroke-opa\
city":.35,"stroke-width":2})),a(Vt,{frame:t,palette:e}),a(zt,{frame:t,palette:e,selected:n}),t.steps.map(s)]})}function Xt({run:t,palette:e}){let n=C(()=>{let{messages:r,faults:s}=t,i=(p,u)=>a(it,{arrow:{fate:p,message:{label:""},from:{x:0,y:12},to:{x:24,y:12}},colour:u,
width:1.3}),c=a("rect",{x:8,y:3,width:18,height:18,fill:e.warning,"fill-opacity":.3});return[[r.some(({received:p})=>p!==void 0),i("received",e.text),"message, \
from send to receive"],[r.some(({received:p,lost:u})=>(p??u)===void 0),i("pending",e.text),t.pendingText],[r.some(({lost:p})=>p!==void 0),i("lost",e.danger),"lo\
st, never arrives"],[s.some(({kind:p})=>p==="crash"),a(tt,{x:20,y:12,colour:e.danger}),"crash"],[s.some(({kind:p})=>p!=="crash"),c,"partition or other fault"]].
filter(([p])=>p)},[t,e]),o=t.cycleText();return a("p",{class:"legend",children:[o&&a("span",{class:"cycle",children:["\u21BB ",o]}),n.map(([,r,s])=>a("span",{children:[
a("svg",{width:34,height:24,"aria-hidden":"true",children:r}),s]})),a("span",{children:"Time runs downwards. Select a step to see its source and state."})]})}var ao=8e6,jt=6,at=34;function qt(t,e,n){let[o,r]=M(0),[[s,i],c]=M([0,0]),l=e*46,p=Math.min(l,ao),u=l>p?(l-i)/(p-i):1;X(()=>{let _=t.current;if(!_)return;let g=()=>c(
[_.clientWidth,Math.max(46,_.clientHeight-at)]),y=()=>r(_.scrollTop),v=new ResizeObserver(g);return v.observe(_),_.addEventListener("scroll",y),g(),()=>{v.disconnect(),
_.removeEventListener("scroll",y)}},[t]),X(()=>{let _=t.current;if(!_||i===0)return;let[g,y]=[_.scrollTop*u,n*46],v=Math.min(y,Math.max(g,y+46-i)),w=Math.abs(v-
g)>92?y-i/2:v;v!==g&&(_.scrollTop=w/u),r(_.scrollTop)},[t,n,e,u,i]);let m=Math.max(0,Math.min(o,p-i)),d=m*u,f=Math.max(0,Math.floor(d/46)-jt),h=Math.min(e,Math.
ceil((d+i)/46)+jt);return{first:f,end:h,top:m-d+f*46,height:p,viewportWidth:s}}var Kt=12,Jt=48;function co(t,{variable:e,path:n,action:o,before:r,after:s},i=Jt){let c=(t.variables[e]?.name??"")+n,[l,p]=[r,s].map(u=>u===void 0?void 0:O(u,i));
return o==="insert"?`${c} + ${p??""}`:o==="remove"?`${c} \u2212 ${l??""}`:l===void 0?`${c} = ${p??""}`:`${c}: ${l} \u2192 ${p??""}`}function ct(t,e){let n=({variable:o,
path:r,action:s,after:i})=>{let c=t.variables[o]?.name??"";return t.channels.has(c)?5:c==="pc"?4:s!=="replace"||typeof i=="object"?3:typeof i=="string"?0:r.includes(
".")?2:t.variables[o]?.lane===void 0?1.5:1};return e.toSorted((o,r)=>n(o)-n(r))}function lt(t,e,n){let o=ct(t,n).slice(0,Kt),r=o.map(p=>co(t,p)),s=e.label===void 0?
e.text?.split(`
`).slice(1).join(" "):e.text;if(s&&r.unshift($(N(s,300))),r.length===0)for(let[p,u,m]of e.accesses?.slice(0,Kt)??[])r.push(`${p} ${u}: ${O(m,Jt)}`);let i=e.kind&&
["failed","rejected","unchecked"].includes(e.kind)?[e.kind]:[],c=$(N(t.stepName(e),300)),l=t.sources.caption(e)?.replace(/^(.{8,40}?)[:,] .{20,}/,"$1");return{process:t.
laneName(e.lane),name:c,caption:l,tags:i,effects:r,omitted:n.length-o.length}}var Fe=class{constructor(e){this.view=e;this.cursor=e.run.cursor()}view;cache=new Map;cursor;of(e){
let n=this.cache.get(e);if(n)return n;let{run:o}=this.view,r=this.cursor.edits(e).filter(({variable:l})=>this.view.showsVariable(l)),s=!this.view.filtersVariables&&
o.messagesAt(e).length>0,i=r.filter(({variable:l})=>!s||!o.channels.has(o.variables[l]?.name??"")),c=lt(o,o.step(e),i.length>0?i:r);c.caption=lo(o,e)??c.caption;
for(let{kind:l,start:p}of o.faultsAt(e)){let u=l==="other"?"fault":l;p===e&&!c.tags.includes(u)&&c.tags.push(u)}return e===o.finalStep&&["invariant","property",
"deadlock"].includes(o.outcome.kind)&&c.tags.push(o.outcome.kind==="deadlock"?"deadlock":"violation"),this.cache.set(e,c),c}};function lo(t,e){let[n,...o]=t.messagesAt(
e).filter(({received:i})=>i===e);if(!n)return;let r=/^[\w-]+(?= \w+=)/.exec(n.label)?.[0]??$(N(n.label,24)),s=t.laneName(n.from);return`receives ${r}${s?` from ${s}`:
""}${o.length>0?` and ${o.length} more`:""}`}function He({effects:t,omitted:e},n){let o=s=>{let i=t.length-s+e;return t.slice(0,s).join(", ")+(i>0?`, ${i} more`:
"")},r=t.length;for(;r>1&&o(r).length>n;)r-=1;return o(r)}function fe({process:t,name:e,caption:n,tags:o}){return[t,e+(n?`: ${n}`:""),...o.map(r=>`(${r})`)].filter(
Boolean).join(" ")}function Ie({summary:t,colour:e,room:n=1/0}){let{process:o,name:r,caption:s,tags:i,effects:c}=t;return a("span",{class:"step-text",children:[a("span",{class:"he\
adline",children:[i.map(l=>a(A,{children:[a("span",{class:"tag","data-tag":l,children:l})," "]})),a("b",{style:{color:e},children:o??r})," ",o!==void 0&&r," ",s&&
a("span",{class:"caption",children:s})]})," ",a("code",{class:"effects",title:c.join(`
`),children:He(t,n)})]})}function uo({name:t}){let e=/\([^()]{1,5}\)$/.exec(t)?.[0]??"";return a("div",{class:"lane-name",children:[a("span",{children:t.slice(0,t.length-e.length)}),e]})}
function Zt({view:t,summaries:e,step:n,matches:o,palette:r,select:s}){let{run:i,rows:c,columns:l}=t,p=G(null),{first:u,end:m,top:d,height:f,viewportWidth:h}=qt(
p,c.length,Math.floor(t.row(n))),_=C(()=>new Set(o),[o]),g=new ie(t,u,m,Ce(t,h*.48)),y=Math.max(h-g.width,Math.min(380,h*.6)),v=`${y+g.width}px`,w=60+7*String(i.
steps.length).length+(i.step(1).time===void 0?0:70),b=Math.floor((y-w)/6.7),S=i.lanes.length===0,T=g.x(i.step(n).lane);X(()=>{let x=p.current;if(!x||T===void 0)
return;let[V,H]=[T-g.laneWidth/2,T+g.laneWidth/2];x.scrollLeft=Math.min(V,Math.max(x.scrollLeft,H-(h-y)))},[T,h]);let F=x=>{let{lane:V,label:H,kind:D,time:E}=i.
step(x),R=r.series(S?H:V),he=["row",_.has(x)&&"match",i.repeats(x)&&"repeats",D==="unchecked"&&"unchecked"];return a("div",{id:`step-${x+1}`,role:"option","aria\
-selected":x===n,"aria-posinset":t.row(x)+1,"aria-setsize":c.length,class:he.filter(Boolean).join(" "),style:{height:`${46}px`},onClick:()=>s(x),children:a("div",
{class:"description",style:{width:`${y}px`},children:[a("span",{class:"number",style:{minWidth:`${String(i.steps.length).length+1}ch`},children:x+1})," ",S&&a("\
span",{class:"milestone",style:{color:R}}),a(Ie,{summary:e.of(x),colour:R,room:b}),E!==void 0&&a("span",{class:"time",children:[E.toFixed(3)," s"]})]})},x)};return a(
"section",{class:"diagram","aria-label":S?"Timeline":"Sequence diagram",children:[a("div",{class:"scroller",ref:p,children:[a("div",{class:"heading",style:{width:v,
height:`${at}px`},children:[a("div",{class:"description",style:{width:`${y}px`},children:[S?"Actions":"Steps"," and what they change"]}),l.map(x=>a("div",{class:"\
lane",title:i.laneName(x),style:{width:`${g.laneWidth}px`,color:r.series(x)},children:[i.lanes[x]?.group&&a("small",{children:i.lanes[x].group}),a(uo,{name:i.laneName(
x)??""})]}))]}),a("div",{class:"content",style:{width:v,height:`${f}px`},children:a("div",{class:"window",style:{top:`${d}px`},children:[a("div",{id:"steps",role:"\
listbox","aria-label":"Steps",tabIndex:0,"aria-activedescendant":g.steps.includes(n)?`step-${n+1}`:void 0,children:g.steps.map(F)}),a("svg",{class:"lanes","aria\
-hidden":"true",width:g.width,height:g.height,style:{left:`${y}px`},children:a(Ne,{frame:g,palette:r,selected:n})})]})})]}),a(Xt,{run:i,palette:r})]})}var me=typeof acquireVsCodeApi=="function"?acquireVsCodeApi():void 0,ut=new Map,po=0;me&&window.addEventListener("message",({data:t})=>{ut.get(t?.id)?.(t?.reply),
ut.delete(t?.id)});async function Yt(t){let e=JSON.stringify(t);if(me){let r=po+=1;return me.postMessage({type:"call",id:r,body:e}),new Promise(s=>ut.set(r,s))}
let o={"Content-Type":"application/json","X-Mpcal-Token":new URLSearchParams(location.search).get("token")??""};return(await fetch("/api",{method:"POST",headers:o,
body:e})).json()}function Qt(t,e,n){if(me){me.postMessage({type:"save",name:t,text:n});return}let o=document.createElement("a");o.href=URL.createObjectURL(new Blob(
[n],{type:e})),o.download=t,o.click(),setTimeout(()=>URL.revokeObjectURL(o.href),6e4)}function z(t){let e=/[^\p{L}\p{N} _.,()=+/-]|(?<=direction) /gu;return N($(t),100).replace(/\$(?=\$)|:(?=fa-)/g,"$&\u200B").replace(e,o=>`#${o.codePointAt(0)??0}\
;`)||"#32;"}function en(t,e,[n,o]){let r=t.rows.slice(n,o),[s,...i]=(t.columns.length>0?fo:mo)(t,e,r);return`${[s,...i.map(c=>`    ${c}`)].join(`
`)}
`}function tn({run:t,rows:e},n){let o=e.find(r=>t.repeats(r));return o!==void 0&&n.includes(o)&&n.at(-1)===e.at(-1)?o:void 0}function fo(t,e,n){let{run:o,columns:r}=t,
s=u=>t.column(u)===void 0?void 0:`p${u??0}`,i=[...new Set([r[0],r.at(-1)])].map(s).join(","),c=["sequenceDiagram",...r.map(u=>`participant p${u} as ${z(o.laneName(
u)??"")}`)],l=tn(t,n);for(let u of n){u===l&&c.push("loop forever");let[m,d]=[[],[]];for(let{label:g,from:y,to:v,sent:w,received:b,lost:S}of o.messagesAt(u)){let[
T,F]=[s(y),s(v)];if(!T||!F||(b===u&&m.push(`${T}->>${F}: ${z(g)}`),b!==void 0||w!==u))continue;let x=S===void 0||S===u?"lost":`lost in step ${S+1}`,[V,H]=S===void 0?
["--)","not received"]:["--x",x];d.push(`${T}${V}${F}: ${z(g)} (${H})`)}let f=s(o.step(u).lane),h={...e.of(u),caption:o.sources.caption(o.step(u))};f&&(h.process=
void 0);let _=`Note over ${f??i}: ${u+1}. ${z(fe(h))}`;c.push(...m,_,...d);for(let{text:g,start:y}of o.faultsAt(u))g!==o.step(u).text&&c.push(`Note over ${i}: ${y===
u?"":"end of "}${z(g)}`)}l!==void 0&&c.push("end");let p=o.cycleText();return p&&c.push(`Note over ${i}: ${z(p)}`),n.includes(o.finalStep)&&c.push(`Note over ${i}\
: ${z(o.outcome.summary)}`),c}function mo(t,e,n){let{run:o}=t,r=["flowchart TD"];for(let[l,p]of n.entries()){let u=e.of(p),m=[`${p+1}. ${fe(u)}`,...u.effects.slice(
0,3)].map(z).join("<br>");r.push(`s${p}["Step ${m}"]`),l>0&&r.push(`s${n[l-1]??0} --> s${p}`)}let[s,i,c]=[tn(t,n),n.at(-1)??0,o.cycleText()];return s!==void 0&&
r.push(`s${i} -. forever .-> s${s}`),c&&r.push(`s${i} -.- cycle(["${z(c)}"])`),n.includes(o.finalStep)&&r.push(`s${o.finalStep} --- outcome(["${z(o.outcome.summary)}\
"])`),r}var re=16,Oe=72;function nn(t,e,[n,o],r){let{run:s,columns:i}=t,c=new ie(t,n,o,Ce(t,510)),l=re+(String(s.steps.length).length+2)*6.7+12,p=i.length>0?480:760,u=Math.
round(l+p),m=s.cycleText(),[d,f]=[u+c.width+re,Oe+c.height+re+(m?20:0)],h=(w,b)=>N($(w),Math.floor(b/6.7)),_=$(`${s.document.title}: ${s.outcome.summary}`),g=w=>{
let b=e.of(w),{lane:S,label:T}=s.step(w),F=c.y(w),x=r.series(s.lanes.length>0?S:T),V=s.repeats(w)?r.cycle:b.tags.length>0&&!b.tags.includes("unchecked")&&r.danger;
return a("g",{children:[V&&a("rect",{y:F-46/2,width:d,height:46,fill:V,"fill-opacity":.08}),a("text",{x:l-20,y:F+4,"text-anchor":"end",fill:r.muted,children:w+1}),
a("circle",{cx:l-10,cy:F,r:3,fill:x}),a("text",{x:l,y:F-4,fill:x,"font-weight":"bold",children:h(fe(b),p)}),a("text",{x:l,y:F+12,fill:r.text,children:h(He(b,p/6.7-
1),p)})]})},y=document.createElement("div");ce(a("svg",{width:d,height:f,viewBox:`0 0 ${d} ${f}`,role:"img","font-family":Le,"font-size":11,children:[a("title",
{children:_}),a("rect",{width:d,height:f,rx:8,fill:r.background}),a("text",{x:re,y:30,"font-size":15,"font-weight":"bold",fill:s.hasFailed?r.danger:r.text,children:h(
_,(d-2*re)*11/15)}),i.map(w=>a("text",{x:u+(c.x(w)??0),y:Oe-10,"text-anchor":"middle","font-weight":"bold",fill:r.series(w),children:h(s.laneName(w)??"",c.laneWidth)})),
a("g",{transform:`translate(0 ${Oe})`,children:c.steps.map(g)}),a("svg",{x:u,y:Oe,width:c.width,height:c.height,children:a(Ne,{frame:c,palette:r})}),m&&a("text",
{x:re,y:f-re,fill:r.cycle,"font-weight":"bold",children:m})]}),y);let v=new XMLSerializer().serializeToString(y.firstChild??y);return ce(null,y),`${v}
`}var ho=1e3,_o=400,go=5e4;function on({view:t,summaries:e,step:n,palette:o}){let[r,s]=M(""),{rows:i,run:c}=t,l=d=>{let f=Math.max(0,Math.min(Math.floor(t.row(n)-
d/2+.5),i.length-d));return[f,Math.min(i.length,f+d)]},p=([d,f],h,_,g)=>{let y=c.document.title.replace(/^.*[/\\]|\.tla$/g,"").replace(/[^\w-]+/g,"-").slice(0,60);
Qt(`${y||"run"}.${h}`,_,g),s(f-d<i.length?`Exported steps ${(i[d]??0)+1} to ${(i[f-1]??0)+1}.`:"")},u=()=>{let d=l(ho);p(d,"svg","image/svg+xml",nn(t,e,d,o))},m=d=>{
let f=en(t,e,l(d));f.length>go&&d>1?m(Math.floor(d*.7)):p(l(d),"mmd","text/plain",f)};return a(A,{children:[a("output",{"aria-label":"Export",class:"muted",children:r}),
a("button",{onClick:u,children:"Export SVG"}),a("button",{onClick:()=>m(_o),children:"Export Mermaid"})]})}function W({count:t,item:e,batch:n=50,pinned:o=[]}){let[r,s]=M(n),i=Array.from({length:Math.min(t,r)},(p,u)=>u),c=[...o].filter(p=>p>=r&&p<t).sort((p,u)=>p-u).slice(
0,n),l=t-i.length-c.length;return a(A,{children:[i.map(e),l>0&&a("li",{children:a("button",{class:"link",onClick:()=>s(r*3),children:[l.toLocaleString("en")," m\
ore\u2026"]})}),c.map(e)]})}function Z({title:t,heading:e="h3",isCollapsed:n,children:o}){let[r,s]=M(),i=r??!n;return a("section",{"aria-label":t,children:[a(e,{children:a("button",{class:"\
disclosure","aria-expanded":i,onClick:()=>s(!i),children:t})}),i&&o]})}var bo="archetype assert await call either else elsif end goto if macro mapping or print procedure process return skip then when while with yield CASE CHOOSE DO\
MAIN ELSE ENABLED EXCEPT FALSE IF IN LET OTHER SUBSET THEN TRUE UNCHANGED UNION",yo=new RegExp(String.raw`(\\\*.*|\(\*.*?(?:\*\)|$))|("(?:[^"\\]|\\.)*"?)|(?<![\\.])\b(${bo.
replaceAll(" ","|")})\b`,"g"),vo=2e3;function De(t){let e=$(N(t,vo)),n=[],o=0;for(let{0:r,1:s,2:i,index:c}of e.matchAll(yo))n.push(e.slice(o,c),a("span",{class:s?
"comment":i?"string":"keyword",children:r})),o=c+r.length;return[...n,e.slice(o)]}var rn=25,wo=120,sn=24;function We({sources:t,source:e,heading:n,ranges:o,markers:r}){let[s,i]=M([]),c=t.lines(e),l=new Set;for(let[b,S]of[...o,...s])for(let T=Math.
max(1,b);T<=Math.min(S,c.length,b+wo);T+=1)l.add(T);let p=[...l].sort((b,S)=>b-S),u=b=>c[b-1]??"",m=p.flatMap(b=>/[^ ]/.exec(u(b))?.index??[]),[d,f]=[Math.min(...m),
Math.max(...m)],h=f-d>sn?sn/2/(f-d):1,_=b=>u(b).replace(/^ +/,({length:S})=>" ".repeat(Math.max(0,Math.round((S-d)*h)))),g=(b,S)=>a("button",{class:"link",onClick:()=>i(
[...s,b]),children:S}),[y=1,v=c.length]=[p[0],p.at(-1)],w=(b,S)=>{let T=r.filter(({span:E})=>E[0]===e&&E[1]<=b&&b<=E[3]),F=["culprit","taken","entered"].find(E=>T.
some(R=>R.kind===E))??"",x=r.flatMap(({span:E,note:R})=>E[0]===e&&R?.line===b?[R]:[]),V=new Map(x.map(E=>[E.title??E.text,E.text])),H=T.some(({span:E,isFocus:R})=>R&&
E[1]===b),D=b-(p[S-1]??b-1)-1;return a(A,{children:[D>0&&a("div",{class:"fold",children:g([b-D,b],`\u22EF ${D} ${D===1?"line":"lines"}`)}),a("div",{class:`code ${F}${H?
" focus":""}`,children:[a("span",{class:"number",children:b}),a("code",{children:[De(_(b)),[...V].map(([E,R])=>a("span",{class:R==="FALSE"?"note false":"note",title:N(
E,2e3),children:N(R,60)}))]})]})]})};return a("figure",{class:"excerpt",children:[a("figcaption",{children:[a("span",{children:[a("b",{children:n})," ",t.name(e),
":",y]}),y>1&&g([y-rn,y],"more above"),v<c.length&&g([v,v+rn],"more below")]}),p.map(w)]})}var pt=24,xo=200;function an({sources:t,step:e}){let n=So(t,e),o=Eo(t,t.body(e),n),r=c=>{let l=o[c];return l&&a("li",{children:a(We,{sources:t,markers:n,...l})},
`${l.source} ${l.ranges.join()}`)},s=o.flatMap(({hasFocus:c},l)=>c?[l]:[]),i=G(null);return X(()=>{let c=i.current;if(!c)return;c.scrollTop=0;let l=c.querySelector(
".focus"),{top:p,bottom:u,height:m}=c.getBoundingClientRect(),d=l?.getBoundingClientRect();if(!d||d.bottom<=u)return;let f=l?.closest(".excerpt")?.getBoundingClientRect().
top??-1/0;c.scrollTop=(d.bottom-f<=m?f:d.top-m/2)-p},[e]),a("ul",{class:"source",ref:i,children:a(W,{count:o.length,item:r,batch:8,pinned:s})})}function So(t,e){
let n=(e.branches??[]).slice(0,xo).flatMap(l=>{let p=t.span(l.span);return p?[{branch:l,span:p}]:[]}),o=n.map(({branch:l,span:p})=>{let u=Mo(t,l,p);if(l.condition===
l.span)return{span:p,note:u,kind:"tested"};let m=d=>!d.branch.text.startsWith("with ")&&q(p,d.span)&&!q(d.span,p);return{span:p,note:u,kind:n.some(m)?"entered":
"taken"}}),r=t.span(e.span),s=e.kind==="failed"?"failed here":"blocked here";r&&o.push({span:r,kind:"culprit",note:{line:r[1],text:s}});let i=o.filter(({span:l,
kind:p},u)=>p!=="tested"&&!n[u]?.branch.text.startsWith("with ")&&!Ve(t.definition(l)??{})),c=r?o.at(-1):ko(t,i)??o.find(({kind:l})=>l==="taken");return c&&(c.isFocus=
!0),o}function ko(t,e){let n=[];for(let r of e){let[s,i,,c]=r.span,l=t.definition(r.span)?.heading.split(/\s+/).at(-1)??"",p=n.findLast(m=>q(m.arm.span,r.span)||
m.words.has(l)),u=new Set(t.lines(s).slice(i-1,c).join(" ").match(/\w+/g));n.push({arm:r,words:u,depth:p?p.depth+1:n.at(-1)?.depth??0})}let o=Math.max(...n.map(
({depth:r})=>r));return n.find(({depth:r})=>r===o)?.arm}function Mo(t,{text:e,condition:n},o){let r=t.span(n);if(r)return{line:r[3],text:e.slice(e.lastIndexOf("\
 ")+1),title:e};let s=cn(t,o);return{line:e.startsWith("either")&&/\b(either|or)\s*\{?\s*$/.test(t.lines(o[0])[s-1]??"")?s:o[1],text:e}}function cn(t,[e,n]){let o=n-
1;for(;/^\s*\\\*/.test(t.lines(e)[o-1]??"");)o-=1;return o}function Eo(t,e,n){let o=new Map;if(e){let r=e[3]-e[1]>=pt&&n.some(({span:s})=>q(e,s));o.set("body",{
source:e[0],ranges:[[e[1],r?e[1]+1:t.endOfSection(e)]]})}for(let r of n){let{span:s,note:i,isFocus:c}=r,l=q(e,s),p=l?void 0:t.definition(s),u=l?"body":`${s[0]} ${p?.
line??s[1]}`,m=o.get(u)??{source:s[0],heading:p?.heading,ranges:[]};if(o.set(u,m),m.hasFocus||=c,m.ranges.push($o(t,r)),i&&m.ranges.push([i.line,i.line]),p&&!Ve(
m)){let d=s[3]-p.line<pt;m.ranges.push([p.line,d?s[3]:p.line])}}return[...o.values()].sort((r,s)=>Number(Ve(r))-Number(Ve(s)))}function Ve({heading:t}){return t?.
startsWith("mapping")??!1}function $o(t,{span:e,kind:n}){let[,o,,r]=e;return[cn(t,e),n==="entered"&&r-o>=pt?o:r]}var ln=44,ft=160;function U({name:t,value:e,marks:n,isOpen:o}){let[r,s]=M(),i=e===void 0?"unknown":O(e,ft),c=J(e)?.length,l=!!n&&n.children.size+n.removed.length>
0,p=l||(c===void 0?i.length>=ft:i.length>ln),u=p&&(r??(l||!!o)),m=n?.action?"ins":"span",d=a(A,{children:[t&&a("span",{class:"name",children:t})," ",n?.before!==
void 0&&a(A,{children:[a("del",{children:O(n.before,ln)})," \u2192"," "]}),u?a("span",{class:"muted",children:Ao(e)}):a(m,{class:"value",children:i})]});return a(
"li",{class:n?n.action??"modified":void 0,children:[p?a("button",{class:"disclosure line","aria-expanded":u,onClick:()=>s(!u),children:d}):a("div",{class:"line",
children:d}),u&&e!==void 0&&(c===void 0?a("pre",{children:O(e)}):a(Ro,{value:e,marks:n}))]})}function Ro({value:t,marks:e}){let n=r=>{let s=ne(t)?"":$e(t,r).replace(
/^\./,"");return a(U,{name:s,value:Ee(t,r),marks:e?.children.get(r)},s||r)},o=r=>{let s=e?.removed[r]??"",[i,c]=j(t)?s:[void 0,s];return a("li",{class:"remove",
children:a("div",{class:"line",children:[i!==void 0&&a("span",{class:"name",children:pe(i).replace(/^\./,"")})," \u2212"," ",a("del",{children:O(c,ft)})]})})};return a(
"ul",{children:[a(W,{count:e?.removed.length??0,item:o}),a(W,{count:J(t)?.length??0,item:n,pinned:e?.children.keys()})]})}function Ao(t){let e=J(t)?.length;if(e===
void 0)return"";let[n,o]=j(t)?typeof t.map[0]?.[0]=="string"?["record","field"]:["function","key"]:[ne(t)?"set":"sequence","element"];return e===0?`empty ${n}`:
`${n} with ${e.toLocaleString("en")} ${o}${e===1?"":"s"}`}function un({view:t,cursor:e,actor:n}){let{run:o}=t,r=C(()=>{let p=new Map([void 0,...t.lanes].map(m=>[m,[]]));for(let[m,{lane:d}]of o.variables.entries())t.showsVariable(
m)&&p.get(d)?.push(m);return[...p].filter(([,m])=>m.length>0).sort(([m],[d])=>+(d===n)-+(m===n))},[o,t,n]),s=e.marks().children,i=p=>a(U,{name:o.variables[p]?.name??
"",value:e.state[p],marks:s.get(p)},p),c=p=>{let[u,m=[]]=r[p]??[];if(o.lanes.length===0)return m.map(i);let d=u===void 0||m.length<=6||m.some(f=>s.has(f));return a(
To,{name:o.laneName(u)??"Global variables",isOpen:d,children:m.map(i)},u??-1)},l=r.flatMap(([,p],u)=>p.some(m=>s.has(m))?[u]:[]);return a("ul",{class:"tree",children:a(
W,{count:r.length,item:c,pinned:l})})}function To({name:t,isOpen:e,children:n}){let[o,r]=M(),s=o??e;return a("li",{children:[a("button",{class:"disclosure line \
group","aria-expanded":s,onClick:()=>r(!s),children:t}),s&&a("ul",{children:n})]})}function pn({run:t,step:e,select:n}){let o=(c,l)=>a("button",{class:"link",onClick:()=>n(l),children:[c," in step ",l+1]}),r=({from:c,sent:l,received:p,lost:u})=>l===
void 0?c===void 0?"sender unknown":"in transit from the start":l!==e?o("sent",l):p!==void 0?o("received",p):u===void 0?t.pendingText:u!==e?o("lost",u):t.isLogged?
"never arrives: a later message to the same recipient got through, but this one did not":"never arrives: the network lost it, or had no room for it",s=t.messagesAt(
e),i=c=>{let l=s[c];if(!l)return null;let p=l.sent===e,u=t.laneName(p?l.to:l.from);return a("li",{children:[p?"Sends":l.received===e?"Receives":"Loses"," ",a("c\
ode",{children:$(l.label)}),u!==void 0&&` ${p?"to":"from"} ${u}`," ",a("span",{class:"other-end",children:["(",r(l),")"]}),l.value!==void 0&&a("ul",{class:"tree",
children:a(U,{name:l.channel??"",value:l.value})})]})};return a("ul",{class:"traffic",children:a(W,{count:s.length,item:i})})}var Lo=60,fn=4;function Ue({run:t}){let{sources:e,outcome:n}=t,{summary:o,details:r=[],explanation:s=[]}=n,i=t.cycleText(),c=e.span(s.findLast(({span:d})=>d!==void 0)?.
span),l=n.span===t.step(t.finalStep).span?c:e.span(n.span)??c,p=o.length>Lo;if(r.length+s.length===0&&!i&&!l&&!p)return null;let u=c?[{span:c,kind:"culprit"}]:[],
m=l?.[1]??0;for(;l&&/^\s*\\\*|==\s*$/.test(e.lines(l[0])[m-2]??"");)m-=1;return a("div",{class:t.hasFailed?"explanation failed":"explanation",children:a(Z,{heading:"\
h2",title:t.hasFailed?"What went wrong":"Details",children:[p&&a("p",{children:a("b",{children:o})}),i&&a("p",{children:i}),l&&a(We,{sources:e,source:l[0],ranges:Co(
m,l,c),markers:u}),a(Po,{path:s}),r.map(d=>a("pre",{children:$(d)}))]})})}function Co(t,e,n){let o=([,s,,i])=>[s,Math.min(i,s+fn-1)],r=e[3]-e[1]>=fn;return[[t,e[1]],
o(r&&n&&q(e,n)?n:e)]}function Po({path:t}){let[e,n]=M(!1),o=t.at(-1);if(!o)return null;let r=new Map(t.flatMap(({bindings:i=[]})=>i)),s=e?t:[{...o,bindings:[...r]}];
return a(A,{children:[a("ol",{class:"conjuncts","aria-label":"From the invariant to its false part",children:s.map(({text:i,holds:c,bindings:l=[]})=>a("li",{children:[
a("code",{children:De(i)})," ",a("span",{class:"truth",children:["is ",c?"TRUE":"FALSE"]}),a("ul",{class:"tree",children:l.map(([p,u])=>a(U,{name:`${p} =`,value:u}))})]}))}),
t.length>1&&a("button",{class:"link","aria-expanded":e,onClick:()=>n(!e),children:e?"Show only the false part":"Show how the invariant leads to this"})]})}var mn=new Map([["failed","This step fails."],["rejected","The model cannot take this recorded step."],["unchecked","This step was recorded after the mismatch, \
and was not checked."]]);function dn({view:t,step:e,select:n}){let{run:o}=t,r=C(()=>o.cursor(),[o]),s=ct(o,r.edits(e)).filter(({variable:h})=>t.showsVariable(h)),
i=o.step(e),{accesses:c=[],kind:l=""}=i,p=o.sources.caption(i),u=i.label===void 0&&!i.text?.includes(`
`)?void 0:i.text,m=o.faults.filter(({start:h,end:_=1/0})=>h<=e&&e<=_),d=!!o.sources.body(i)||i.span!==void 0||!!i.branches?.length,f=h=>{let[_,g,y]=c[h]??[];return a(
U,{name:`${_??""} ${g??""}`,value:y})};return a("aside",{class:"inspector","aria-label":"Selected step",children:[a("div",{class:"details",tabIndex:0,children:[
e===o.finalStep&&a(Ue,{run:o}),a("h2",{children:["Step ",e+1,": ",o.laneName(i.lane)," ",a("code",{children:$(o.stepName(i))})]}),p&&a("p",{class:"caption",children:[
p,"."]}),!t.showsStep(e)&&a("p",{class:"muted",children:"The filters hide this step in the diagram."}),mn.has(l)&&a("p",{class:l==="unchecked"?"muted":"problem",
children:mn.get(l)}),u&&a("pre",{class:"reason",children:$(u)}),m.slice(-10).map(h=>a("p",{class:"fault",children:[$(h.text),h.start<e&&` (since step ${h.start+
1})`]})),o.messagesAt(e).length>0&&a(Z,{title:"Messages",children:a(pn,{run:o,step:e,select:n})}),s.length>0&&a(Z,{title:"Changes",children:a("ul",{class:"tree",
children:a(W,{count:s.length,item:h=>s[h]&&a(No,{run:o,edit:s[h]}),batch:12})})}),c.length>0&&a(Z,{title:"Reads and writes",isCollapsed:s.length>0,children:a("u\
l",{class:"tree",children:a(W,{count:c.length,item:f})})}),o.variables.length>0&&a(Z,{title:"State",children:a(un,{view:t,cursor:r,actor:i.lane})})]}),d&&a(Z,{title:"\
Source",children:a(an,{sources:o.sources,step:i})})]})}function No({run:t,edit:{variable:e,path:n,action:o,before:r,after:s}}){let i=(t.variables[e]?.name??"")+
n;if(o==="remove")return a("li",{class:"remove",children:a("div",{class:"line",children:[a("span",{class:"name",children:[i," \u2212"]})," ",a("del",{children:O(
r??"",160)})]})});let c={action:o,before:r,children:new Map,removed:[]};return a(U,{name:o==="insert"?`${i} +`:i,value:s,marks:c})}function hn({session:t,step:e}){let[n,o]=M(""),[r,s]=M();return B(()=>{let i=!0;return s(void 0),n&&t.evaluate(e,n).then(c=>{i&&s(c)}),()=>i=!1},[n,e,t.live.revision]),
a("div",{class:"evaluator",children:[a("input",{type:"text","aria-label":"Expression",placeholder:`Evaluate a TLA+ expression in the state of step ${e+1}, and p\
ress Enter`,spellcheck:!1,onKeyDown:({key:i,currentTarget:c})=>{i==="Enter"&&o(c.value.trim())}}),a("div",{role:"status","aria-label":"Value",children:r&&("erro\
r"in r?a("pre",{class:"problem",children:r.error}):a("ul",{class:"tree",children:a(U,{name:`${n} =`,value:r.value,isOpen:!0})}))})]})}function _n({run:t,step:e,session:n,palette:o}){let{choices:r=[],moreChoices:s,diagnostics:i,notice:c}=n.live,l=C(()=>t.cursor(),[t]),p=t.steps.length-1,u=m=>{let d=r[m]??
{},f=l.preview(p,d.changes??[],h=>lt(t,d,h));return p<0&&(f.name=`Initial state ${m+1}`),f.caption??=d.branches?.map(({text:h})=>h).join("; "),a("li",{children:a(
"button",{onClick:()=>n.take(m),children:a(Ie,{summary:f,colour:o.series(d.lane??d.label)})})})};return a("section",{class:"live","aria-label":"Explore",children:[
a("div",{class:"controls",children:[a("h2",{children:p<0?"Pick an initial state":`Pick step ${p+2}`}),e<p&&a("button",{onClick:()=>n.back(e),children:["Go back \
to step ",e+1]}),a("button",{disabled:p<0,onClick:n.undo,children:"Undo"})]}),a("div",{role:"alert",children:[n.problem&&a("p",{class:"problem",children:n.problem}),
i&&a("pre",{class:"problem",children:i}),c&&a("p",{class:"muted",children:c})]}),a("ul",{class:"choices","aria-label":"Enabled steps",children:a(W,{count:r.length,
item:u})}),r.length===0&&a("p",{class:"muted",children:"No step is enabled."}),!!s&&a("p",{class:"muted",children:[s.toLocaleString("en")," more are enabled, bu\
t not listed."]}),p>=0&&a(hn,{session:n,step:e})]})}var Fo=500,bn="The server does not answer. Is `mpcal-build explore` still running?";async function gn(t){return await Yt(t).catch(()=>{})??{error:bn}}function yn(t,e){
let n=location.protocol==="file:"?void 0:t.document.live,[o,r]=M(),s=G(n?.revision),i=async(l,p)=>{let u=await gn({...l,revision:p});p===s.current&&("error"in u?
r(u.error):"unchanged"in u?r(m=>m===bn?void 0:m):(s.current=u.live?.revision,r(void 0),e(new se(u))))};if(B(()=>{if(!n)return;let l=!1,p=setInterval(()=>{l||(l=
!0,i({op:"poll"},s.current).finally(()=>l=!1))},Fo);return()=>clearInterval(p)},[]),!n)return;let c=l=>{i({op:"back",step:l},n.revision)};return{live:n,problem:o,
take:l=>{i({op:"take",choice:l},n.revision)},back:c,undo:()=>{let l=t.steps.filter(({kind:p})=>p!=="failed").length;l>0&&c(l-2)},evaluate:(l,p)=>gn({op:"evaluat\
e",step:l,expression:p})}}function vn(t,e){return new Set(t.filter(n=>e.some(o=>o.name===n)))}var Ho=6;function Io({lanes:t,steps:e,messages:n,faults:o}){if(t.length<=Ho||e.length<=1)return()=>!0;
let r=new Set(o.flatMap(s=>s.lanes??[]));for(let{lane:s}of e)r.add(s);for(let{to:s}of n)r.add(s);return s=>r.has(s)}var Be=class{constructor(e,n){this.run=e;let o=vn(
n.processes,e.lanes);this.variableNames=vn(n.variables,e.variables);let r=Io(e);this.columns=e.lanes.flatMap(({name:s},i)=>(o.size>0?o.has(s):r(i))?[i]:[]),this.
lanes=o.size>0?this.columns:[...e.lanes.keys()],this.columnOfLane=new Map(this.columns.map((s,i)=>[s,i])),this.rowOfStep=new Float64Array(e.steps.length);for(let[
s,{lane:i,changes:c}]of e.steps.entries()){let l=e.faultsAt(s).flatMap(({start:d,lanes:f=[]})=>d===s?f:[]),p=i===void 0||[i,...l].some(d=>this.columnOfLane.has(
d)),u=this.variableNames.size===0||c?.some(([d])=>this.showsVariable(d)),m=s===0||s===e.finalStep&&e.hasFailed||p&&u;this.rowOfStep[s]=m?this.rows.push(s)-1:this.
rows.length-.5}}run;rows=[];columns;lanes;columnOfLane;rowOfStep;variableNames;get filtersVariables(){return this.variableNames.size>0}row(e){return this.rowOfStep[e]??
this.rows.length-.5}column(e){return e===void 0?void 0:this.columnOfLane.get(e)}showsStep(e){return Number.isInteger(this.row(e))}showsVariable(e){return!this.filtersVariables||
this.variableNames.has(this.run.variables[e]?.name??"")}move(e,n){let o=(n>0?Math.floor:Math.ceil)(this.row(e))+n;return this.rows[Math.max(0,Math.min(this.rows.
length-1,o))]??e}};var wn=new WeakMap;function Oo(t){let e=t.cursor();return t.steps.map((n,o)=>{let r=[t.laneName(n.lane),t.stepName(n),n.kind,n.text,t.sources.caption(n)];for(let{
text:s}of n.branches??[])r.push(s);for(let{variable:s,path:i,before:c,after:l}of e.edits(o))r.push(`${t.variables[s]?.name??""}${i}:`,O(l??c??""));for(let[,s,i]of n.
accesses??[])r.push(s,O(i));for(let{label:s,value:i,lost:c}of t.messagesAt(o))r.push(s,i===void 0?"":O(i),c===o?"lost":"");for(let{kind:s,text:i}of t.faultsAt(o))
r.push(s,i);return r.join(" ").toLowerCase()})}function xn(t,e){let n=e.toLowerCase().split(/\s+/).filter(Boolean);if(n.length===0)return[];let o=wn.get(t.run)??
Oo(t.run);return wn.set(t.run,o),t.rows.filter(r=>n.every(s=>o[r]?.includes(s)))}function de(t,e,n){return n>0?t.find(o=>o>e)??t[0]:t.findLast(o=>o<e)??t.at(-1)}function Sn({run:t,select:e,children:n}){let{title:o,origin:r,facts:s=[]}=t.document,{summary:i,kind:c}=t.outcome;return a("header",{class:t.hasFailed?"failed":
c,children:[a("div",{class:"verdict",children:[a("h1",{title:i,children:[a("span",{class:"title",children:[o,":"]})," ",i]}),t.hasFailed&&t.steps.length>0&&a("b\
utton",{class:"link",onClick:()=>e(t.finalStep),children:["at step ",t.finalStep+1]}),a("dl",{class:"facts",children:[["from",r],...s].map(([l,p])=>a("div",{children:[
a("dt",{children:l})," ",a("dd",{children:p})]}))})]}),a("div",{class:"actions",children:n})]})}var Do=new Map([["ArrowDown","\u2193"],["ArrowUp","\u2191"],["ArrowLeft","\u2190"],["ArrowRight","\u2192"]]);function kn({dialog:t,shortcuts:e}){return a("dialo\
g",{ref:t,"aria-labelledby":"help-title",children:[a("h2",{id:"help-title",children:"Keyboard shortcuts"}),a("table",{children:e.map(({keys:n,description:o})=>a(
"tr",{children:[a("th",{scope:"row",children:n.map(r=>a("kbd",{children:Do.get(r)??r}))}),a("td",{children:o})]}))}),a("button",{onClick:({currentTarget:n})=>n.
closest("dialog")?.close(),children:"Close"})]})}var Wo=/^(Arrow|Page|Home$|End$)/;function Mn(t){X(()=>{let e=n=>{let o=n.target instanceof Element?n.target:document.body;if(n.ctrlKey||n.metaKey||n.altKey||o.
closest("input:not([type=checkbox]), dialog")||Wo.test(n.key)&&o.closest(".inspector, .live, .menu"))return;let r=t.find(({keys:s})=>s.includes(n.key));r&&(n.preventDefault(),
r.action())};return addEventListener("keydown",e),()=>removeEventListener("keydown",e)})}function En(){let t=new URLSearchParams(location.hash.slice(1)),e=Number(t.get("step"));return{step:Number.isInteger(e)&&e>0?e-1:void 0,processes:t.getAll("proc\
ess"),variables:t.getAll("variable"),query:t.get("search")??""}}function Vo({step:t,processes:e,variables:n,query:o}){let r=new URLSearchParams;t!==void 0&&r.set(
"step",String(t+1));for(let i of e)r.append("process",i);for(let i of n)r.append("variable",i);o&&r.set("search",o);let s=new URL(location.href);s.hash=r.toString();
try{history.replaceState(null,"",s)}catch{}}var Uo=100;function $n(){let[t,e]=M(En);return B(()=>{let n=()=>e(En());return addEventListener("hashchange",n),()=>removeEventListener(
"hashchange",n)},[]),B(()=>{let n=location.hash,o=setTimeout(()=>{location.hash===n&&Vo(t)},Uo);return()=>clearTimeout(o)},[t]),[t,n=>e(o=>({...o,...n}))]}var Ge=15;function Rn(t,e,n,o){let{run:r,rows:s}=t,i=p=>r.step(p).lane===r.step(e).lane,c=r.messagesAt(e);return[[["ArrowDown","j"],"Next step",()=>t.move(e,1)],
[["ArrowUp","k"],"Previous step",()=>t.move(e,-1)],[["PageDown"],`${Ge} steps forward`,()=>t.move(e,Ge)],[["PageUp"],`${Ge} steps back`,()=>t.move(e,-Ge)],[["Ho\
me"],"First step",()=>s[0]],[["End"],"Last step",()=>s.at(-1)],[["J"],"Next step of the same process",()=>s.find(p=>p>e&&i(p))],[["K"],"Previous step of the sam\
e process",()=>s.findLast(p=>p<e&&i(p))],[["ArrowLeft"],"The step that sent the received message",()=>c.find(({received:p})=>p===e)?.sent],[["ArrowRight"],"The \
step that receives the sent message",()=>c.find(({sent:p,received:u})=>p===e&&u!==void 0)?.received],[["f"],"The failure",()=>r.finalStep],[["n"],"Next match",()=>de(
n,e,1)],[["N"],"Previous match",()=>de(n,e,-1)]].map(([p,u,m])=>({keys:p,description:u,action:()=>o(m()??e)}))}var An=8,mt=matchMedia("(prefers-color-scheme: dark)");function Tn(){let t=document.body.dataset.vscodeThemeKind;return t?!t.endsWith("light"):mt.matches}function Bo(t){
document.documentElement.dataset.theme=t?"dark":"light";let e=getComputedStyle(document.documentElement),n=s=>e.getPropertyValue(`--${s}`).trim(),o=Array.from({
length:An},(s,i)=>n(`series-${i}`)),r=n("muted");return{background:n("background"),text:n("text"),muted:r,rule:n("rule"),accent:n("accent"),danger:n("danger"),warning:n(
"warning"),cycle:n("cycle"),series:s=>s===void 0?r:o[s%An]??r}}function Ln(){let[t,e]=M(Tn);return B(()=>{let n=()=>e(Tn()),o=new MutationObserver(n);return o.observe(
document.body,{attributeFilter:["data-vscode-theme-kind"]}),mt.addEventListener("change",n),()=>{o.disconnect(),mt.removeEventListener("change",n)}},[]),{palette:C(
()=>Bo(t),[t]),isDark:t,toggle:()=>e(!t)}}function dt({title:t,hint:e,names:n,chosen:o,choose:r}){let s=G(null);B(()=>{let l=({target:p})=>{s.current&&!s.current.contains(p)&&(s.current.open=!1)};return addEventListener(
"pointerdown",l),()=>removeEventListener("pointerdown",l)},[]);let i=({key:l})=>{l!=="Escape"||!s.current||(s.current.open=!1,s.current.querySelector("summary")?.
focus())},c=l=>r(o.includes(l)?o.filter(p=>p!==l):[...o,l]);return n.length===0?null:a("details",{class:"menu",ref:s,onKeyDown:i,children:[a("summary",{class:o.
length>0?"active":"",children:[t,": ",o.length>0?`${o.length} of ${n.length}`:"all"]}),a("div",{role:"group","aria-label":t,children:[a("p",{class:"muted",children:e}),
n.map(l=>a("label",{children:[a("input",{type:"checkbox",checked:o.includes(l),onChange:()=>c(l)})," ",l]}))]})]})}function Cn({view:t,step:e,selection:n,matches:o,searchBox:r,update:s}){let{run:i}=t,c=C(()=>[...new Set(i.variables.map(({name:f})=>f))].sort(),[i]),l=n.processes.
length+n.variables.length>0,p=o.indexOf(e)+1,u=`${o.length.toLocaleString("en")} ${o.length===1?"match":"matches"}`,m=f=>{f.key==="Enter"&&s({step:de(o,e,f.shiftKey?
-1:1)??e}),(f.key==="Enter"||f.key==="Escape")&&f.preventDefault(),f.key==="Escape"&&document.getElementById("steps")?.focus()},d=f=>{Number.isInteger(f)&&s({step:Math.
max(1,Math.min(i.steps.length,f))-1})};return a("nav",{class:"toolbar","aria-label":"Steps and filters",children:[a("button",{"aria-label":"Previous step",onClick:()=>s(
{step:t.move(e,-1)}),children:"\u2191"}),a("button",{"aria-label":"Next step",onClick:()=>s({step:t.move(e,1)}),children:"\u2193"}),a("label",{children:["Step",
" ",a("input",{type:"number",min:1,max:i.steps.length,value:e+1,onChange:({currentTarget:f})=>d(f.valueAsNumber)},i.steps.length)," ","of ",i.steps.length.toLocaleString(
"en")]}),a(dt,{title:"Processes",hint:"Show only the steps of:",names:i.lanes.map(({name:f})=>f),chosen:n.processes,choose:f=>s({processes:f})}),a(dt,{title:"Va\
riables",hint:"Show only the steps that change:",names:c,chosen:n.variables,choose:f=>s({variables:f})}),l&&a("button",{onClick:()=>s({processes:[],variables:[]}),
children:["Clear filters (",(i.steps.length-t.rows.length).toLocaleString("en")," hidden)"]}),a("input",{type:"search",ref:r,"aria-label":"Search",placeholder:"\
Search labels, values and messages",value:n.query,onInput:({currentTarget:f})=>s({query:f.value}),onKeyDown:m}),a("output",{"aria-label":"Matches",class:"muted",
children:n.query.trim()&&(p>0?`${p.toLocaleString("en")} of ${u}`:u)})]})}function Pn({initial:t}){let[e,n]=M(t),[o,r]=$n(),{processes:s,variables:i,query:c}=o,{palette:l,isDark:p,toggle:u}=Ln(),m=C(()=>new Be(e,{processes:s,variables:i}),
[e,s,i]),d=C(()=>new Fe(m),[m]),f=C(()=>xn(m,c),[m,c]),h=Math.min(o.step??e.finalStep,e.steps.length-1),_=T=>r({step:T}),g=yn(e,T=>{n(T),r({step:void 0})}),y=G(
null),v=G(null),w=()=>v.current?.showModal(),b=[...Rn(m,h,f,_),{keys:["/"],description:"Search",action:()=>y.current?.focus()},...g?[{keys:["u"],description:"Un\
do the last step",action:g.undo}]:[],{keys:["t"],description:"Switch the theme",action:u},{keys:["?"],description:"This list",action:w}];Mn(b);let S=e.steps.length>
0;return a(A,{children:[a(Sn,{run:e,select:_,children:[S&&a(on,{view:m,summaries:d,step:h,palette:l}),a("button",{onClick:u,children:p?"Light theme":"Dark theme"}),
S&&a("button",{onClick:w,children:"Keys"})]}),S&&a(Cn,{view:m,step:h,selection:o,matches:f,searchBox:y,update:r}),a("main",{children:[(S||g)&&a("div",{class:"ru\
n",children:[S&&a(Zt,{view:m,summaries:d,step:h,matches:f,palette:l,select:_}),g&&a(_n,{run:e,step:h,session:g,palette:l})]}),S&&a(dn,{view:m,step:h,select:_}),
!S&&!g&&a("div",{class:"details",children:[a(Ue,{run:e}),a("p",{class:"muted",children:"There are no steps to show."})]})]}),a(kn,{dialog:v,shortcuts:b})]})}function Go(){let t=C(()=>new se(JSON.parse(document.getElementById("run")?.textContent??"")),[]);return a(Pn,{initial:t})}function zo(){let[t]=Ht();return t?a(
"p",{role:"alert",class:"problem",children:["This run cannot be shown: ",t instanceof Error?t.message:"unknown error"]}):a(Go,{})}ce(a(zo,{}),document.getElementById(
"app")??document.body);})();
